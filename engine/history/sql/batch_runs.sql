-- The first and the latest $most finished runs of each of $jobs that were scheduled in
-- [$since, $until), oldest first, and likewise the runs that their dependencies prevented. Those
-- have no start. Times are in microseconds.
SELECT
    job_id,
    epoch_us(scheduled_time) AS fire_us,
    epoch_us(started_at) AS started_us,
    epoch_us(completed_at) AS completed_us
FROM executions
WHERE job_id IN (SELECT unnest($jobs)) AND trigger = 'schedule'
    AND scheduled_time >= make_timestamp($since) AND scheduled_time < make_timestamp($until)
    AND (started_at IS NOT NULL OR {reason} = 'dependency')
WINDOW alike AS (PARTITION BY job_id, started_at IS NULL)
QUALIFY row_number() OVER (alike ORDER BY scheduled_time DESC) <= $most
    OR row_number() OVER (alike ORDER BY scheduled_time) = 1
ORDER BY job_id, scheduled_time
