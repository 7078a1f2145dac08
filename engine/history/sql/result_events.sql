-- What has made or withdrawn the results of $job for the times from $since until before $until, in the order of the log.
-- Of its scheduled runs, only those of the fire times $repeated are listed.
SELECT
    id, epoch_us(scheduled_time), raft_index, epoch_us(completed_at), coalesce(reason_code, ''),
    coalesce(run_contexts.cause, trigger), trigger IN ('replay', 'backfill'),
    coalesce((data ->> 'deviation') = 'inputs', false), coalesce((data ->> 'stands_in_us')::BIGINT, 0),
    coalesce(replay_of, '') <> ''
FROM (
    FROM executions
    WHERE job_id = $job AND scheduled_time >= make_timestamp($since) AND scheduled_time < make_timestamp($until)
        AND {outcome} = 'succeeded'
        AND (trigger <> 'schedule' OR epoch_us(scheduled_time) IN (SELECT unnest($repeated::BIGINT[])))
) AS executions
LEFT JOIN (SELECT execution_id, cause, data FROM run_contexts WHERE job_id = $job) AS run_contexts ON execution_id = id
ORDER BY raft_index, raft_pos
