-- The latest $most undelivered events of a subscription after $after, newest first.
SELECT epoch_us(recorded_at), event_id, source, type, attempts, status_code, error, event
FROM undelivered
WHERE namespace = $namespace AND subscription = $subscription AND raft_index > $after
ORDER BY raft_index DESC, raft_pos DESC
LIMIT $most
