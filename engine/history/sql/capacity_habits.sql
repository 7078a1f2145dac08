-- The latest $most runs of each of $jobs that were due since $since and ended by $until: their fire time and
-- duration, and whether they were scheduled and failed.
SELECT
    job_id,
    epoch_us(scheduled_time) AS due_us,
    duration_ms,
    trigger = 'schedule' AS is_known,
    is_failure AS failed
FROM {all_runs}
WHERE (is_success OR is_failure) AND duration_ms IS NOT NULL
    AND id NOT IN (SELECT execution_id FROM injections)
    AND scheduled_time >= make_timestamp($since) AND completed_at < make_timestamp($until)
    AND job_id IN (SELECT unnest($jobs))
QUALIFY row_number() OVER (PARTITION BY job_id ORDER BY scheduled_time DESC) <= $most
ORDER BY due_us, job_id
