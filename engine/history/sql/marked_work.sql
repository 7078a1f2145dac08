-- The work that users have marked as done or skipped since $since, and when: whole runs, steps of open
-- workflow runs, and steps that a resumed run took over as marked.
WITH marks AS (
    SELECT id, '' AS path, recorded_at AS marked_at FROM executions
    WHERE trigger = 'replay' AND status = 'success' AND started_at IS NULL
    UNION ALL
    SELECT run_id, '/' || step, recorded_at FROM workflow_steps
    WHERE execution_id = '' AND error <> '' AND status IN ('success', 'skipped')
    UNION ALL
    SELECT run_id, '/' || unnest(json_keys(data, '$.marks')), recorded_at FROM workflow_records
    WHERE step = '' AND recorded_at >= make_timestamp($since)
)
SELECT coalesce(work, run.job_id || '@' || epoch_us(scheduled_time)) || path, epoch_us(max(marked_at))
FROM marks JOIN executions AS run USING (id) LEFT JOIN run_contexts ON execution_id = id
WHERE marked_at >= make_timestamp($since)
GROUP BY ALL
