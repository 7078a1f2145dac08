-- For each of the runs $ids, the latest run that repeated it and succeeded.
SELECT replay_of, arg_max(id, raft_index)
FROM executions WHERE {outcome} = 'succeeded' AND replay_of IN (SELECT unnest($ids::VARCHAR[]))
GROUP BY replay_of
