-- How the requests of these runs differed from their jobs' definitions.
SELECT execution_id, change FROM replay_changes WHERE execution_id IN (SELECT unnest($ids)) ORDER BY raft_index
