-- Those of the fire times $fires of the workflow $job in which one of $steps may have had its effect.
SELECT DISTINCT epoch_us(run.scheduled_time) AS fire_us
FROM executions run
JOIN workflow_steps ON run_id = run.id
JOIN executions step_run ON step_run.id = execution_id
WHERE run.job_id = $job AND fire_us IN (SELECT unnest($fires::BIGINT[])) AND step IN (SELECT unnest($steps::VARCHAR[]))
    AND step_run.started_at IS NOT NULL AND (step_run.status <> 'failed' OR starts_with(step_run.url, 'workflow:'))
