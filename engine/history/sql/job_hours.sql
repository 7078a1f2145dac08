-- For each of $jobs, the latest $most hours with analyzed runs, oldest first: the hour's first run (by ID, its
-- first failed one), and the geometric mean duration of its successful runs. An hour fails if most of its runs do.
-- Scheduled runs and the others are two series, each with its own rows.
SELECT
    job_id,
    arg_min(id, (is_success, scheduled_time)) AS id,
    epoch_us(min(scheduled_time)) AS at_us,
    trigger = 'schedule' AS is_scheduled,
    exp(avg(ln(duration_ms + 1)) FILTER (is_success)) - 1 AS duration_ms,
    avg(delay_ms) AS lateness_ms,
    avg(is_failure::INTEGER) > 0.5 AS failed,
    count(*) AS run_counts,
    count(*) FILTER (is_failure) AS failure_counts,
    max(attempts) AS attempts,
    max(job_version) AS job_version
FROM {analyzed_runs}
WHERE list_contains($jobs, job_id) AND (is_scheduled OR NOT $scheduled_only)
    AND id NOT IN (SELECT execution_id FROM injections)
GROUP BY job_id, is_scheduled, date_trunc('hour', scheduled_time)
QUALIFY row_number() OVER (PARTITION BY job_id, is_scheduled ORDER BY min(scheduled_time) DESC) <= $most
ORDER BY job_id, at_us
