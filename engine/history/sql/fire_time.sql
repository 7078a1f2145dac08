-- The rows for a job's fire time $at, or for a range that contains it, and its runs in backfills. Exact
-- matches come first, newest first.
SELECT
    trigger, id, status, reason, error, job_version, attempts, fires, node_id,
    epoch_us(scheduled_time) AS scheduled_us, epoch_us(scheduled_until) AS until_us,
    epoch_us(started_at) AS started_us, epoch_us(completed_at) AS completed_us, coalesce(cause_line, ''), {reason}
FROM executions
WHERE job_id = $job_id AND trigger IN ('schedule', 'backfill')
    AND scheduled_time <= make_timestamp($at)
    AND (scheduled_time = make_timestamp($at)
        OR (status = 'skipped' AND coalesce(scheduled_until, scheduled_time) >= make_timestamp($at)))
ORDER BY scheduled_time = make_timestamp($at) DESC, raft_index DESC, raft_pos DESC
LIMIT 10
