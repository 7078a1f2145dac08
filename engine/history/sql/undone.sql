-- A job's skipped or failed fire times in [$since, $until), as ranges in microseconds, by trigger and status,
-- in ascending order.
SELECT
    status, epoch_us(scheduled_time) AS first_us,
    epoch_us(coalesce(scheduled_until, scheduled_time)) AS last_us
FROM executions
WHERE job_id = $job_id AND trigger IN ('schedule', 'backfill')
    AND status IN ('success', 'skipped', 'failed', 'unknown')
    AND (status <> 'success' OR trigger = 'backfill')
    AND coalesce(scheduled_until, scheduled_time) >= make_timestamp($since)
    AND scheduled_time < make_timestamp($until)
ORDER BY first_us
