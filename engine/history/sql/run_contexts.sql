-- The recorded contexts of the finished runs $ids, whose log indexes are from $first to $last.
SELECT
    id,
    {'work': work, 'cause': run_contexts.cause, 'initiator': initiator, 'requested_by': requested_by, 'first_run': first_run,
        'fire_us': epoch_us(scheduled_time)},
    data
FROM run_contexts JOIN executions ON execution_id = id
WHERE executions.raft_index BETWEEN $first AND $last AND id IN (SELECT unnest($ids::VARCHAR[]))
