-- A job's latest runs since $since that a canary split between two versions, oldest first.
-- A trial also counts the fire times that never started, because a time can be the reason for that. A range of
-- them has a row for each `position`, all with the first one's time.
SELECT * FROM (
    SELECT
        raft_index,
        raft_pos,
        unnest(range(least(evaluated, $most))) AS position,
        job_version >= $version AS is_new,
        is_success AS went_well,
        epoch_us(scheduled_time) AS at_us,
        epoch_us(coalesce(started_at, completed_at)) AS started_us,
        coalesce(duration_ms, 'nan') AS took_ms
    FROM {all_runs}
    WHERE job_id = $job_id AND completed_at >= make_timestamp($since) AND trigger IN ('schedule', 'event')
        AND evaluated > 0 AND (
            (job_version >= $base AND started_at >= make_timestamp($since))
            OR ($is_trial AND scheduled_time >= make_timestamp($since) AND missed > 0)
        )
        AND id NOT IN (SELECT execution_id FROM injections)
    ORDER BY raft_index DESC, raft_pos DESC, position
    LIMIT $most
)
ORDER BY raft_index, raft_pos, position
