-- The encrypted values of the finished runs $ids that are stored in parts.
SELECT execution_id, text FROM run_context_parts
WHERE execution_id IN (SELECT unnest($ids::VARCHAR[]))
ORDER BY raft_index, raft_pos
