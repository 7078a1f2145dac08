-- Runs that ended in [$since, $until) and leave their work with the outcome `failed`, newest first.
WITH RECURSIVE repeated AS (
    SELECT first_run FROM run_contexts WHERE first_run <> '' AND recorded_at >= make_timestamp($since)
),
chosen AS (
    FROM executions
    WHERE completed_at >= make_timestamp($since) AND ($job_id IS NULL OR job_id = $job_id)
        AND (status IN ('failed', 'unknown') OR trigger IN ('replay', 'backfill', 'workflow'))
        AND method <> 'PING' AND NOT starts_with(node_id, 'import:') AND NOT contains(job_id, '.')
    UNION ALL
    FROM executions WHERE status = 'success' AND id IN (FROM repeated)
),
{work},
dated AS (
    SELECT *, max(completed_at) FILTER (trigger <> 'replay') OVER (PARTITION BY job_id, work) AS lost_at FROM linked
),
latest AS (
    FROM dated WHERE {outcome} IN ('succeeded', 'failed')
    WINDOW same_work AS (PARTITION BY job_id, work)
    QUALIFY row_number() OVER (same_work ORDER BY raft_index DESC, raft_pos DESC) = 1
        -- Only a failed backfill overrides a success; see `is_decisive`.
        AND arg_max(status, raft_index) FILTER (status = 'success' OR trigger = 'backfill') OVER same_work
            IS DISTINCT FROM 'success'
)
SELECT
    id, job_id, status, coalesce(nullif(error, ''), reason) AS error, status_code, attempts, trigger,
    epoch_us(scheduled_time), epoch_us(completed_at), work, epoch_us(coalesce(lost_at, completed_at)),
    coalesce(cause_line, '')
FROM latest
WHERE completed_at < make_timestamp($until)
    AND ($namespace IS NULL OR namespace = $namespace)
    AND ($ids IS NULL OR id IN (SELECT unnest($ids)))
ORDER BY completed_at DESC, raft_index DESC, raft_pos DESC
LIMIT $most
