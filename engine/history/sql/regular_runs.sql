-- The regular load: the runs that ended since $since and are likely to recur. Backfills, repairs, reruns and manual runs
-- are left out, with all the workflow steps that they started, and so are runs with an injected fault. A step counts
-- once its workflow run has ended, because the history does not know before then what started that run.
WITH RECURSIVE regular_steps AS (
    SELECT execution_id FROM workflow_steps
    WHERE completed_at >= make_timestamp($since) AND run_id IN (
        SELECT id FROM executions WHERE trigger IN ('schedule', 'event') AND completed_at >= make_timestamp($since)
    )
    UNION
    SELECT nested.execution_id FROM workflow_steps AS nested JOIN regular_steps ON nested.run_id = regular_steps.execution_id
)
FROM {analyzed_runs}
WHERE completed_at >= make_timestamp($since) AND duration_ms IS NOT NULL
    AND (trigger <> 'workflow' OR starts_with(node_id, 'import:') OR id IN (FROM regular_steps))
    AND id NOT IN (SELECT execution_id FROM injections)
