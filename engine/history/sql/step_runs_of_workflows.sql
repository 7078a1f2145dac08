-- The last run of each step, or item of a fan-out, of the workflow runs $ids.
SELECT run_id, step, item, arg_max(execution_id, (raft_index, raft_pos))
FROM workflow_steps
WHERE run_id IN (SELECT unnest($ids::VARCHAR[])) AND execution_id <> ''
GROUP BY run_id, step, item
