-- The last log entry before $at that produced an event for subscriptions.
SELECT max(raft_index)
FROM (
    SELECT raft_index, recorded_at FROM executions
    UNION ALL SELECT raft_index, recorded_at FROM job_versions
    UNION ALL SELECT raft_index, recorded_at FROM findings
    UNION ALL SELECT raft_index, recorded_at FROM incidents
    UNION ALL SELECT raft_index, recorded_at FROM journal
)
WHERE recorded_at < make_timestamp($at)
