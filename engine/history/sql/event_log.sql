-- The latest $most events of the $triggers, given as namespace/name, newest first, with the status of their finished runs.
WITH latest AS (
    SELECT * FROM events
    WHERE namespace || '/' || trigger IN (SELECT unnest($triggers))
    ORDER BY raft_index DESC, raft_pos DESC
    LIMIT $most
)
SELECT
    namespace || '/' || trigger,
    epoch_us(recorded_at), event_id, source, type, key, execution_id, reason, event,
    coalesce(
        (SELECT any_value(status) FROM executions
        WHERE id = latest.execution_id AND raft_index >= (SELECT min(raft_index) FROM latest)),
        ''
    )
FROM latest
ORDER BY raft_index DESC, raft_pos DESC
