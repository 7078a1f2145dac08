-- The latest $most undelivered events of a subscription after $after, newest first.
-- An event that a resend abandoned again is listed once.
SELECT epoch_us(recorded_at), event_id, source, type, attempts, status_code, error, event
FROM undelivered
WHERE namespace = $namespace AND subscription = $subscription AND raft_index > $after
QUALIFY row_number() OVER (PARTITION BY source, event_id ORDER BY raft_index DESC) = 1
ORDER BY raft_index DESC, raft_pos DESC
LIMIT $most
