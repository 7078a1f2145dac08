-- The row locations of the runs in log entries ($after, $upto].
SELECT hash(id) AS id_hash, raft_index, raft_pos
FROM executions
WHERE raft_index > $after AND raft_index <= $upto
