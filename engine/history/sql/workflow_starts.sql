-- How the workflow runs $ids began, each as a `RunStart`.
SELECT run_id, arg_max(data, raft_index)
FROM workflow_records
WHERE run_id IN (SELECT unnest($ids::VARCHAR[])) AND step = ''
GROUP BY run_id
