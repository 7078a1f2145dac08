-- For each of $jobs, the time of its latest work after $since that has succeeded. A manual run after
-- which its job does not recover is left out.
WITH chosen AS NOT MATERIALIZED (
    FROM executions WHERE job_id IN (SELECT unnest($jobs::VARCHAR[])) AND scheduled_time > make_timestamp($since)
)
SELECT job_id, epoch_us(max(due_at)) FROM {work}
WHERE outcome = 'succeeded' AND id NOT IN (
    SELECT execution_id FROM run_contexts
    WHERE recorded_at > make_timestamp($since) AND cause = 'manual' AND json_exists(data, '$.leaves_losses')
)
GROUP BY job_id
