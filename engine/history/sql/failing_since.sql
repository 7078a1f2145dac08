-- For each of $jobs, among its runs since $since: whether one succeeded, and the time and the number of the failures
-- after the last success. For a job in $missed, missed fire times count instead. Injected failures are left out.
WITH ended AS MATERIALIZED (
    SELECT job_id, id, completed_at, scheduled_time, fires, {outcome} AS outcome,
        list_contains($missed::VARCHAR[], job_id) AS is_missed
    FROM executions
    WHERE list_contains($jobs, job_id) AND completed_at >= make_timestamp($since)
),
successes AS (
    SELECT job_id, max(completed_at) AS success_at FROM ended WHERE outcome = 'succeeded' GROUP BY job_id
)
SELECT job_id, bool_or(success_at IS NOT NULL), epoch_us(min(if(is_missed, scheduled_time, completed_at))),
    sum(coalesce(fires, 1))
FROM ended LEFT JOIN successes USING (job_id)
WHERE outcome = if(is_missed, 'missed', 'failed') AND completed_at >= coalesce(success_at, '-infinity')
    AND id NOT IN (SELECT execution_id FROM injections WHERE effect = 'failure' AND attempt IS NULL)
GROUP BY job_id
