-- The ranges of missed fire times that were recorded since $since, newest first.
SELECT
    id, job_id, job_name, namespace, reason, fires,
    epoch_us(scheduled_time), epoch_us(coalesce(scheduled_until, scheduled_time)),
    epoch_us(recorded_at)
FROM executions
WHERE status = 'skipped' AND trigger = 'schedule' AND {outcome} = 'missed'
    AND recorded_at >= make_timestamp($since)
    AND ($job_id IS NULL OR job_id = $job_id)
ORDER BY raft_index DESC, raft_pos DESC
LIMIT $most
