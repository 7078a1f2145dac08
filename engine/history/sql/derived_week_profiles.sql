-- Totals of the scheduled, event and workflow runs in log entries ($after, $upto], by job and by hour of the week (0 is Monday
-- 00:00) in the time zone of the version that ran. Imported runs (version 0) use the zone of the job's first
-- version, and unknown jobs use UTC. The temporary table `clocks` has each version's zone.
-- $zones, $starts, $ends and $offsets list the zones' periods of constant UTC offset.
SELECT
    job_id,
    ((at_us + shift) // 3600000000 + 72) % 168 AS hour,
    count(*) AS runs,
    count(*) FILTER (is_failure) AS failed,
    count(duration_ms) AS timed,
    avg(duration_ms) AS duration_mean,
    var_pop(duration_ms) * count(duration_ms) AS duration_m2,
    min(duration_ms) AS duration_min,
    max(duration_ms) AS duration_max,
    count(lateness_ms) AS started,
    avg(lateness_ms) AS lateness_mean,
    var_pop(lateness_ms) * count(lateness_ms) AS lateness_m2,
    max(lateness_ms) AS lateness_max
FROM (
    SELECT job_id, epoch_us(scheduled_time) AS at_us, is_failure, duration_ms, lateness_ms,
        coalesce(clocks.zone, 'UTC') AS zone
    FROM {all_runs} LEFT JOIN (
        SELECT job_id, job_version, zone FROM temp.clocks
        UNION ALL
        SELECT job_id, 0, arg_min(zone, job_version) FROM temp.clocks GROUP BY job_id
    ) clocks USING (job_id, job_version)
    WHERE raft_index > $after AND raft_index <= $upto
        AND trigger IN ('schedule', 'event', 'workflow') AND is_run
        AND ($ended_since::BIGINT IS NULL OR completed_at >= make_timestamp($ended_since))
        AND ($ended_until::BIGINT IS NULL OR completed_at < make_timestamp($ended_until))
        AND id NOT IN (SELECT execution_id FROM injections)
        AND ($job_id IS NULL OR job_id = $job_id)
) runs
JOIN (
    SELECT unnest($zones::VARCHAR[]) AS zone, unnest($starts::BIGINT[]) AS begins,
        unnest($ends::BIGINT[]) AS ends, unnest($offsets::BIGINT[]) AS shift
) stretches ON runs.zone = stretches.zone AND at_us >= begins AND at_us < ends
GROUP BY ALL
