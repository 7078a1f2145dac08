-- The finished attempts of one run, in order. $since and $until only limit how much is read.
SELECT attempt, node_id, epoch_us(started_at), epoch_us(completed_at), outcome, status_code, error,
    response, trace
FROM attempts
WHERE execution_id = $execution_id AND recorded_at >= make_timestamp($since)
    AND recorded_at <= make_timestamp($until)
ORDER BY attempt, raft_index, raft_pos
