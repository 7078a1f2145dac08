-- The contexts of the finished runs $ids, and what other tables know about those that have none.
WITH wanted AS (SELECT unnest($ids::VARCHAR[]) AS id)
SELECT
    run.id, run.job_id, run.trigger, epoch_us(run.scheduled_time), run.replay_of,
    if(work IS NULL, NULL, {'work': work, 'cause': cause, 'initiator': initiator,
        'requested_by': requested_by, 'first_run': first_run}),
    coalesce(context.data, record.data, '{}'),
    (SELECT list(event ORDER BY raft_index, raft_pos) FROM events WHERE execution_id = run.id AND work IS NULL),
    run.id IN (SELECT execution_id FROM replay_changes)
FROM executions AS run
LEFT JOIN run_contexts AS context ON context.execution_id = run.id
LEFT JOIN workflow_records AS record ON record.run_id = run.id AND record.step = ''
WHERE run.id IN (FROM wanted)
