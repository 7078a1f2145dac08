-- The successful manual runs of $jobs since $since that had the same values as a lost fire time, with its key.
SELECT executions.job_id, work_key, id FROM executions JOIN run_contexts ON execution_id = id
WHERE executions.job_id IN (SELECT unnest($jobs::VARCHAR[])) AND completed_at >= make_timestamp($since)
    AND trigger = 'manual' AND work_key IS NOT NULL AND run_outcome = 'succeeded' AND NOT json_exists(data, '$.deviation')
ORDER BY executions.raft_index
