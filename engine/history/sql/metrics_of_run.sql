-- The metrics of the run that ended in the log entry $index.
SELECT name, value FROM run_metrics WHERE raft_index = $index AND execution_id = $execution_id ORDER BY raft_pos
