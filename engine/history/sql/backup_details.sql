-- The machine of an attempt, and the size that its run reported, or else another step of the same workflow run.
WITH related AS (
    SELECT $run AS id
    UNION SELECT execution_id FROM workflow_steps
    WHERE run_id IN (SELECT run_id FROM workflow_steps WHERE execution_id = $run)
),
sizes AS (
    SELECT name, arg_min(value, (execution_id <> $run, raft_index)) AS value
    FROM run_metrics
    WHERE execution_id IN (FROM related) AND name IN ('bytes', 'files', 'rows')
    GROUP BY name
)
SELECT
    coalesce(
        (SELECT any_value(node_id) FROM attempts WHERE execution_id = $run AND attempt = $attempt),
        (SELECT any_value(node_id) FROM executions WHERE id = $run),
        ''
    ),
    (SELECT coalesce(list((name, value) ORDER BY name), []) FROM sizes)
