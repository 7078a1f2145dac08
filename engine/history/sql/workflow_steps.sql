-- The recorded steps of a workflow run, oldest first, with the responses of those that ran jobs.
SELECT
    s.step,
    s.item,
    s.execution_id,
    s.status,
    epoch_us(s.started_at),
    epoch_us(s.completed_at),
    coalesce(nullif(s.output, ''), e.response, ''),
    s.error,
    s.changed_by,
    coalesce(e.attempts, 0),
    -- Whether the output is a response that was redacted, or truncated at its end or, for a command, within.
    s.output = '' AND coalesce(
        strlen(e.response) >= 65536 OR contains(e.response, '***')
            OR regexp_matches(e.response, '\n\[ *\d+ characters left out\]\n'),
        false
    )
FROM workflow_steps s
LEFT JOIN executions e ON e.id = s.execution_id AND s.execution_id <> ''
WHERE s.run_id = $run
ORDER BY s.raft_index, s.raft_pos
