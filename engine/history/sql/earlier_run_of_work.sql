-- The last run that did the work $work and ended before the run $run did. That run may still be open.
SELECT id FROM executions
WHERE work_key = $work AND raft_index < coalesce((SELECT min(raft_index) FROM executions WHERE id = $run), 1e18)
ORDER BY raft_index DESC, raft_pos DESC LIMIT 1
