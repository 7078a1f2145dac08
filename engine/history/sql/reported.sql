-- For each of $jobs: its pings, the end and duration of its last run, and whether the last expected run
-- succeeded. An end that was not reported does not count as a ping; see `engine/state/rules/pings.py`.
WITH runs AS (
    SELECT
        job_id, started_at, completed_at, duration_ms, raft_index, raft_pos, is_success AS is_up,
        is_run AND {reason} <> 'unreported' AS is_reported
    FROM {all_runs}
    WHERE job_id IN (SELECT unnest($jobs))
        AND evaluated > 0
)
SELECT
    job_id,
    count(started_at) + count(*) FILTER (is_reported) AS pings,
    epoch_us(max(completed_at) FILTER (is_reported)) AS last_us,
    arg_max({'ms': duration_ms}, completed_at) FILTER (is_reported) AS last_run,
    arg_max(is_up, (completed_at, raft_index, raft_pos)) AS is_up
FROM runs
GROUP BY job_id
