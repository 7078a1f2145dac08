-- Each job's latest failed or missed run of each outcome and trigger, after the instant $since and the log entry
-- $after, up to the entry $through. Imported runs are left out. Injected failures are listed separately, with
-- their experiment.
SELECT
    job_id,
    id,
    status,
    trigger,
    epoch_us(coalesce(scheduled_until, scheduled_time)),
    epoch_us(recorded_at),
    reason,
    error,
    status_code,
    coalesce(experiment, ''),
    namespace || '/' || job_name,
    coalesce(tags, '{}'),
    coalesce(cause_line, ''),
    {reason}
FROM executions LEFT JOIN (
    SELECT execution_id AS id, experiment FROM injections WHERE attempt IS NULL AND effect = 'failure'
) USING (id)
WHERE recorded_at >= make_timestamp($since) AND raft_index > $after AND raft_index <= $through
    AND job_version > 0 AND NOT starts_with(node_id, 'import:') AND {outcome} IN ('failed', 'missed')
QUALIFY row_number() OVER (
    PARTITION BY job_id, {outcome}, trigger, experiment IS NULL ORDER BY raft_index DESC, raft_pos DESC
) = 1
ORDER BY raft_index, raft_pos
