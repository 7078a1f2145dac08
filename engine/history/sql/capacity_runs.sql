-- The latest $most runs of $jobs that were due since $since: their fire time and duration, and whether they
-- were scheduled and failed.
SELECT * FROM (
    SELECT
        job_id,
        epoch_us(scheduled_time) AS due_us,
        duration_ms,
        trigger = 'schedule' AS is_known,
        is_failure AS failed
    FROM {all_runs}
    WHERE (is_success OR is_failure) AND duration_ms IS NOT NULL
        AND id NOT IN (SELECT execution_id FROM injections)
        AND scheduled_time >= make_timestamp($since) AND job_id IN (SELECT unnest($jobs))
    ORDER BY due_us DESC, job_id
    LIMIT $most
)
ORDER BY due_us, job_id
