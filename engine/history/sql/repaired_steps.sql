-- Those of the fire times $fires of the workflow $job in which a user repaired or marked a single step.
WITH marked AS (
    SELECT run_id FROM workflow_steps WHERE execution_id = '' AND error <> '' AND status IN ('success', 'skipped')
    UNION ALL
    SELECT run_id FROM workflow_records WHERE step = '' AND len(json_keys(data, '$.marks')) > 0
),
repeated AS (
    SELECT execution_id FROM run_contexts
    WHERE starts_with(work, $job::VARCHAR || '@') AND cause = 'workflow' AND first_run <> ''
)
SELECT DISTINCT epoch_us(scheduled_time) AS fire_us FROM executions
WHERE fire_us IN (SELECT unnest($fires::BIGINT[]))
    AND if(job_id = $job, id IN (FROM marked), status = 'success' AND id IN (FROM repeated))
