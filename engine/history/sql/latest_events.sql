-- A trigger's latest $most events, newest first, with the outcomes of the runs that they started.
WITH latest AS (
    SELECT * FROM events
    WHERE namespace = $namespace AND trigger = $trigger
    ORDER BY raft_index DESC, raft_pos DESC
    LIMIT $most
)
SELECT
    epoch_us(recorded_at), event_id, source, type, key, execution_id, reason, event,
    coalesce(
        (SELECT any_value(status) FROM executions
        WHERE id = latest.execution_id AND raft_index >= (SELECT min(raft_index) FROM latest)),
        ''
    )
FROM latest
ORDER BY raft_index DESC, raft_pos DESC
