-- Runs that ended in [$since, $until) with a final failure or an unknown outcome, and were not repeated by a
-- replay or a backfill, newest first. A repeat that failed has its own row.
WITH later AS (
    SELECT replay_of, job_id, trigger, scheduled_time, raft_index
    FROM executions
    WHERE completed_at >= make_timestamp($since) AND status IN ('success', 'failed', 'unknown')
        AND (replay_of <> '' OR trigger = 'backfill')
)
SELECT
    id, job_id, status, coalesce(nullif(error, ''), reason) AS error, status_code, attempts, trigger,
    epoch_us(scheduled_time), epoch_us(completed_at)
FROM executions AS run
WHERE status IN ('failed', 'unknown') AND method <> 'PING' AND NOT starts_with(node_id, 'import:')
    AND completed_at >= make_timestamp($since) AND completed_at < make_timestamp($until)
    AND ($job_id IS NULL OR job_id = $job_id)
    AND ($namespace IS NULL OR namespace = $namespace)
    AND ($ids IS NULL OR id IN (SELECT unnest($ids)))
    AND NOT EXISTS (SELECT 1 FROM later WHERE later.replay_of = run.id)
    AND NOT EXISTS (
        SELECT 1 FROM later
        WHERE later.trigger = 'backfill' AND later.job_id = run.job_id
            AND later.scheduled_time = run.scheduled_time AND later.raft_index > run.raft_index
            AND run.trigger IN ('schedule', 'backfill')
    )
ORDER BY completed_at DESC, raft_index DESC, raft_pos DESC
LIMIT $most
