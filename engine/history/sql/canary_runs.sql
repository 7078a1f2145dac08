-- A job's latest runs since $since that a canary split between two versions, oldest first.
-- A trial also counts missed fire times, because a time can be the reason for them.
SELECT * FROM (
    SELECT
        raft_index,
        raft_pos,
        job_version >= $version AS is_new,
        status = 'success' AS went_well,
        epoch_us(scheduled_time) AS at_us,
        epoch_us(coalesce(started_at, completed_at)) AS started_us,
        coalesce(duration_ms, 'nan') AS took_ms
    FROM executions
    WHERE job_id = $job_id AND completed_at >= make_timestamp($since) AND trigger IN ('schedule', 'event')
        AND (
            (status IN ('success', 'failed', 'unknown') AND job_version >= $base AND started_at >= make_timestamp($since))
            OR ($is_trial AND scheduled_time >= make_timestamp($since) AND {outcome} = 'missed')
        )
        AND id NOT IN (SELECT execution_id FROM injections)
    ORDER BY raft_index DESC, raft_pos DESC
    LIMIT $most
)
ORDER BY raft_index, raft_pos
