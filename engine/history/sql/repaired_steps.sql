-- Those of the fire times $fires of the workflow $job in which a user repaired or marked a single step.
WITH marked AS (
    SELECT run_id FROM workflow_steps WHERE execution_id = '' AND error <> '' AND status IN ('success', 'skipped')
    UNION ALL
    SELECT run_id FROM workflow_records WHERE step = '' AND len(json_keys(data, '$.marks')) > 0
),
steps AS (
    SELECT execution_id AS id, first_run <> '' AS is_repeat FROM run_contexts
    WHERE starts_with(work, $job::VARCHAR || '@') AND cause = 'workflow'
)
SELECT DISTINCT epoch_us(scheduled_time) AS fire_us FROM executions LEFT JOIN steps USING (id)
WHERE fire_us IN (SELECT unnest($fires::BIGINT[])) AND (job_id = $job OR is_repeat IS NOT NULL)
    AND (id IN (FROM marked) OR (is_repeat AND (status = 'success' OR starts_with(url, 'workflow:'))))
