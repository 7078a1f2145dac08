-- What has made earlier failures of steps obsolete since $since: a run, a path within its work, and the time.
WITH decisions AS (
    -- A run was marked as done, or a workflow run was repeated.
    SELECT id, '' AS path, coalesce(started_at - INTERVAL 1 MICROSECOND, recorded_at) AS decided_at FROM executions
    WHERE trigger IN ('replay', 'backfill')
        AND if(started_at IS NULL, status = 'success', starts_with(url, 'workflow:'))
    UNION ALL
    -- A step was marked in an open run.
    SELECT run_id, '/' || step, recorded_at FROM workflow_steps
    WHERE execution_id = '' AND error <> '' AND status IN ('success', 'skipped')
    UNION ALL
    -- A workflow's retry ran a step again.
    SELECT execution_id, '', started_at - INTERVAL 1 MICROSECOND FROM workflow_steps
    WHERE execution_id <> '' AND recorded_at >= make_timestamp($since)
    QUALIFY row_number() OVER (PARTITION BY run_id, step, item ORDER BY raft_index) > 1
)
SELECT id, path, epoch_us(decided_at) FROM decisions WHERE decided_at >= make_timestamp($since) ORDER BY decided_at
