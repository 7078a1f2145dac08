-- The times from $since to $until at which a job started failing or recovered, newest first.
WITH runs AS (
    SELECT
        completed_at, raft_index, raft_pos, is_success AS is_up,
        lag(is_success) OVER (ORDER BY completed_at, raft_index, raft_pos) AS was_up
    FROM {all_runs}
    WHERE job_id = $job_id AND evaluated > 0
)
SELECT epoch_us(completed_at), is_up
FROM runs
WHERE is_up IS DISTINCT FROM was_up
    AND completed_at >= make_timestamp($since) AND completed_at < make_timestamp($until)
ORDER BY completed_at DESC, raft_index DESC, raft_pos DESC
