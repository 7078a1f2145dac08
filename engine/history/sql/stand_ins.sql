-- The manual runs of $jobs since $since that stood in for a lost fire time with its values, and their repeats.
-- Those that are most likely to have had an effect come last.
SELECT executions.job_id, (data ->> 'stands_in_us')::BIGINT, id, status, executions.raft_index
FROM executions JOIN run_contexts ON execution_id = id
WHERE executions.job_id IN (SELECT unnest($jobs::VARCHAR[])) AND started_at >= make_timestamp($since)
    AND run_contexts.cause = 'manual'
    AND json_exists(data, '$.stands_in_us') AND NOT json_exists(data, '$.deviation')
ORDER BY list_position(['failed', 'cancelled', 'unknown', 'success'], status), executions.raft_index
