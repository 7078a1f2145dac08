-- Runs and busy seconds by hour since 1970 in which runs began, in [$since, $until): of each of $jobs,
-- or, where that is NULL, of all jobs together (job_id is then '') that had run by $known_by.
-- A run that an experiment affected counts as long as the other runs of its hour.
WITH runs AS (
    SELECT job_id, epoch_us(coalesce(started_at, scheduled_time)) // 3600000000 AS hour,
        duration_ms, id NOT IN (SELECT execution_id FROM injections) AS is_real
    FROM {all_runs}
    WHERE (is_success OR is_failure)
        AND coalesce(started_at, scheduled_time) >= make_timestamp($since)
        AND coalesce(started_at, scheduled_time) < make_timestamp($until)
        AND ($jobs IS NULL OR list_contains($jobs, job_id))
),
known AS (
    SELECT job_id FROM runs GROUP BY job_id
    HAVING $jobs IS NOT NULL OR min(hour) <= $known_by::BIGINT // 3600000000
)
SELECT
    CASE WHEN $jobs IS NULL THEN '' ELSE runs.job_id END AS job_id,
    hour,
    count(*) AS runs,
    coalesce(sum(duration_ms) FILTER (is_real), 0) / 1000
        * (count(*) / greatest(count(*) FILTER (is_real), 1)) AS busy_s,
    count(DISTINCT runs.job_id) AS jobs,
    (SELECT count(*) FROM known) AS jobs_known
FROM runs JOIN known USING (job_id)
GROUP BY 1, 2
ORDER BY 1, 2
