-- The runs and skips that ended in [$since, $until) and have left work with the $outcome, newest first.
WITH chosen AS NOT MATERIALIZED (
    FROM executions
    WHERE completed_at >= make_timestamp($since) AND ($job_id IS NULL OR job_id = $job_id)
        AND (trigger IN ('replay', 'backfill', 'workflow', 'manual') OR {outcome} = $outcome)
        AND (NOT $before_repairs OR (trigger = 'schedule' AND status = 'skipped'))
)
SELECT
    id, job_id, job_name, namespace, status, coalesce(nullif(error, ''), reason), coalesce(cause_line, ''), status_code,
    attempts, trigger, min(work), sum(fires), epoch_us(min(due_at)), epoch_us(max(coalesce(last_fire_time, due_at))),
    epoch_us(completed_at) AS completed_us, epoch_us(coalesce(lost_at, completed_at)), raft_index, raft_pos
FROM {work}
WHERE outcome = $outcome AND completed_at < make_timestamp($until)
    AND if(outcome = 'missed', kind = 'fire_time', method <> 'PING' AND NOT starts_with(node_id, 'import:'))
    AND NOT (kind = 'stand_in' AND work_key IN (
        SELECT work_key FROM chosen WHERE work_key IS NOT NULL AND decides_work AND run_outcome = 'succeeded'
    ))
    AND ($namespace IS NULL OR namespace = $namespace) AND ($ids IS NULL OR id IN (SELECT unnest($ids)))
GROUP BY ALL
ORDER BY completed_us DESC, raft_index DESC, raft_pos DESC
LIMIT $most
