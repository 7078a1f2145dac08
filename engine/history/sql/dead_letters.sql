-- Runs that ended in [$since, $until) with a final failure or an unknown outcome, and whose work no later run
-- has done or failed at, newest first.
WITH RECURSIVE chosen AS (
    FROM executions
    WHERE completed_at >= make_timestamp($since) AND ($job_id IS NULL OR job_id = $job_id)
        AND (status IN ('failed', 'unknown') OR trigger IN ('replay', 'backfill', 'workflow'))
        AND method <> 'PING' AND NOT starts_with(node_id, 'import:') AND NOT contains(job_id, '.')
),
{work},
latest AS (
    FROM linked WHERE {outcome} IN ('succeeded', 'failed')
    QUALIFY row_number() OVER (PARTITION BY job_id, work ORDER BY raft_index DESC, raft_pos DESC) = 1
)
SELECT
    id, job_id, status, coalesce(nullif(error, ''), reason) AS error, status_code, attempts, trigger,
    epoch_us(scheduled_time), epoch_us(completed_at), work
FROM latest
WHERE status <> 'success' AND completed_at < make_timestamp($until)
    AND ($namespace IS NULL OR namespace = $namespace)
    AND ($ids IS NULL OR id IN (SELECT unnest($ids)))
ORDER BY completed_at DESC, raft_index DESC, raft_pos DESC
LIMIT $most
