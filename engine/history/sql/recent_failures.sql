-- The latest failed run and the latest missed fire time of each job, from the instant $since to the
-- log entry $through. Backfills and imported runs are left out. Injected failures are listed
-- separately, with their experiment.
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
    coalesce(experiment, '')
FROM executions LEFT JOIN (
    SELECT execution_id AS id, experiment FROM injections WHERE attempt IS NULL AND effect = 'failure'
) USING (id)
WHERE recorded_at >= make_timestamp($since) AND raft_index <= $through
    AND job_version > 0 AND trigger <> 'backfill'
    AND (status IN ('failed', 'unknown') OR (status = 'skipped' AND reason LIKE 'missed%'))
QUALIFY row_number() OVER (
    PARTITION BY job_id, status = 'skipped', experiment IS NULL ORDER BY raft_index DESC, raft_pos DESC
) = 1
ORDER BY raft_index, raft_pos
