-- Counts the records of some jobs whose scheduled times are all within [$since, $until), by job and
-- category. A series of skipped times that crosses either end gets a row of its own, with its first
-- and last time, so that the caller can count the part within. `late_us` is that of all jobs.
WITH due AS (
    SELECT
        *,
        CASE
            WHEN is_success OR is_failure THEN outcome::VARCHAR
            WHEN NOT is_run AND {reason} = 'too_late' THEN 'missed'
            WHEN NOT is_run AND list_contains($excluded, {reason}) THEN 'excluded'
            ELSE 'skipped'
        END AS category,
        scheduled_time < make_timestamp($since)
            OR coalesce(scheduled_until, scheduled_time) >= make_timestamp($until) AS crosses
    FROM {all_runs}
    WHERE job_id IN (SELECT unnest($jobs::VARCHAR[])) AND trigger <> 'backfill'
        AND id NOT IN (SELECT unnest($open::VARCHAR[]))
        AND scheduled_time < make_timestamp($until)
        AND coalesce(scheduled_until, scheduled_time) >= make_timestamp($since)
)
SELECT
    job_id,
    category,
    trigger = 'schedule' AS is_scheduled,
    if(crosses, epoch_us(scheduled_time), NULL) AS first_us,
    if(crosses, epoch_us(scheduled_until), NULL) AS last_us,
    sum(fires)::BIGINT AS fires,
    count(*) FILTER (attempts > 1) AS retried,
    (
        SELECT (coalesce(quantile_cont(lateness_ms, 0.99), 0) * 1000)::BIGINT
        FROM due
        WHERE trigger = 'schedule'
    ) AS late_us
FROM due
GROUP BY 1, 2, 3, 4, 5
