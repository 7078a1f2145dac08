-- The next $most undelivered events of a subscription, after ($entry, $position) and up to $upto.
-- An event that was abandoned several times is returned once.
SELECT raft_index, raft_pos, epoch_us(recorded_at), event
FROM undelivered
WHERE namespace = $namespace AND subscription = $subscription
    AND raft_index >= $entry AND raft_index <= $upto AND (raft_index > $entry OR raft_pos > $position)
QUALIFY row_number() OVER (PARTITION BY source, event_id ORDER BY raft_index DESC, raft_pos DESC) = 1
ORDER BY raft_index, raft_pos
LIMIT $most
