-- What other tables know about the finished runs $ids, which have no recorded context.
-- Their log indexes are from $first to $last.
SELECT
    run.id, run.job_id, run.trigger, epoch_us(run.scheduled_time), run.replay_of,
    coalesce(record.data, '{}'),
    coalesce((
        SELECT any_value(config -> '$.dispatch.workflow.inputs') FROM job_versions
        WHERE job_id = run.job_id AND version = run.job_version
    ), '{}'),
    coalesce((SELECT list(event ORDER BY raft_index, raft_pos) FROM events WHERE execution_id = run.id), []),
    run.id IN (SELECT execution_id FROM replay_changes),
    starts_with(run.url, 'workflow:'),
    coalesce(part.run_id, ''),
    coalesce(nullif((run.fire_times ->> '$[0][1]')::BIGINT, epoch_us(run.scheduled_time)), 0),
    concat(part.step, '//' || part.item) -- the key of a fan-out's entry is not known
FROM executions AS run
LEFT JOIN workflow_records AS record ON record.run_id = run.id AND record.step = ''
LEFT JOIN workflow_steps AS part ON part.execution_id = run.id
WHERE run.raft_index BETWEEN $first AND $last AND run.id IN (SELECT unnest($ids::VARCHAR[]))
