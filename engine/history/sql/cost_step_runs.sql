-- The runs that the steps of $workflows started, at any depth, in the namespace of that workflow.
-- Only workflow runs that ended at or after $since count.
WITH RECURSIVE started(id, namespace, is_governed) AS (
    SELECT id, namespace, false FROM executions
    WHERE job_id IN (SELECT unnest($workflows::VARCHAR[])) AND completed_at >= make_timestamp($since)
    UNION
    SELECT step.execution_id, started.namespace, step.namespace = started.namespace
    FROM workflow_steps AS step JOIN started ON step.run_id = started.id
    WHERE step.execution_id <> ''
)
SELECT DISTINCT id FROM started WHERE is_governed
