-- Entry $index set the time back to $at, which reopens the skipped fire times after it. Their rows stay, but
-- give up their IDs, because those fire times will be scheduled again. Fire times that an edit superseded are
-- reopened only if they were not yet due.
UPDATE executions SET
    id = id || '~' || $index,
    reason = 'taken back, since the clock was wrong: ' || reason,
    run_outcome = if(run_outcome IS NULL, NULL, 'skipped'),
    reason_code = if(reason_code IS NULL, NULL, 'user'),
    fire_times = NULL,
    fires = 0,
    scheduled_until = NULL
WHERE status = 'skipped' AND trigger = 'schedule' AND fires > 0 AND raft_index < $index
    AND coalesce(scheduled_until, scheduled_time) > make_timestamp($at)
    AND (scheduled_time > make_timestamp($at) OR {reason} <> 'superseded')
    AND NOT starts_with(node_id, 'import:')
RETURNING raft_index
