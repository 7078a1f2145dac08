-- A job's latest runs since $since that a canary split between two versions, oldest first.
SELECT * FROM (
    SELECT
        raft_index,
        raft_pos,
        job_version >= $version AS is_new,
        status = 'success' AS went_well,
        epoch_us(scheduled_time) AS at_us,
        epoch_us(started_at) AS started_us,
        coalesce(duration_ms, 'nan') AS took_ms
    FROM executions
    WHERE job_id = $job_id AND completed_at >= make_timestamp($since) AND job_version >= $base
        AND started_at >= make_timestamp($since)
        AND trigger IN ('schedule', 'event') AND status IN ('success', 'failed', 'unknown')
        AND id NOT IN (SELECT execution_id FROM injections)
    ORDER BY raft_index DESC, raft_pos DESC
    LIMIT $most
)
ORDER BY raft_index, raft_pos
