-- The latest $most runs for which a job sent a ping, newest first.
SELECT
    epoch_us(started_at), epoch_us(completed_at), is_success, duration_ms, node_id, response,
    {reason} <> 'unreported'
FROM {all_runs}
WHERE job_id = $job_id AND (is_success OR is_failure)
ORDER BY completed_at DESC, raft_index DESC, raft_pos DESC
LIMIT $most
