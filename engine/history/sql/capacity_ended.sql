-- The start and end of the runs of $jobs that ended since $since, and whether they were scheduled.
SELECT
    job_id,
    epoch_us(started_at) AS since_us,
    epoch_us(completed_at) AS until_us,
    trigger = 'schedule' AS is_known
FROM executions
WHERE started_at IS NOT NULL AND completed_at >= make_timestamp($since)
    AND job_id IN (SELECT unnest($jobs))
