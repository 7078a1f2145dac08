-- The next $most undelivered events of a subscription, after ($entry, $position) and up to $upto.
SELECT raft_index, raft_pos, epoch_us(recorded_at), event
FROM undelivered
WHERE namespace = $namespace AND subscription = $subscription
    AND raft_index >= $entry AND raft_index <= $upto AND (raft_index > $entry OR raft_pos > $position)
ORDER BY raft_index, raft_pos
LIMIT $most
