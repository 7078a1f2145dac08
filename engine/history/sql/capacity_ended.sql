-- The start and end of the attempts that ended since $since, and whether their runs were scheduled. All attempts of
-- $jobs count, and those of $steps if a workflow started them. A run that is still open counts as unscheduled, and a
-- run without recorded attempts as one attempt.
WITH ended_runs AS (
    SELECT id AS execution_id, job_id, trigger, started_at, completed_at
    FROM executions
    WHERE started_at IS NOT NULL AND completed_at >= make_timestamp($since)
), ended_attempts AS (
    SELECT execution_id, job_id, started_at, completed_at
    FROM attempts
    WHERE started_at IS NOT NULL AND completed_at >= make_timestamp($since)
)
SELECT
    job_id,
    epoch_us(coalesce(ended_attempts.started_at, ended_runs.started_at)) AS since_us,
    epoch_us(coalesce(ended_attempts.completed_at, ended_runs.completed_at)) AS until_us,
    coalesce(trigger = 'schedule', false) AS is_known
FROM ended_attempts FULL JOIN ended_runs USING (execution_id, job_id)
WHERE job_id IN (SELECT unnest($jobs::VARCHAR[]))
    OR (job_id IN (SELECT unnest($steps::VARCHAR[])) AND coalesce(trigger, 'workflow') = 'workflow')
