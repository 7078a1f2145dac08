-- The runs that may share the work $work of the workflow run $run, or a part of it, in log order. Those without
-- a recorded context have no work here. Only a successful repeat comes with its output, if that is whole.
SELECT
    id, work, trigger, status, started_at IS NOT NULL,
    CASE WHEN trigger = 'replay' AND status = 'success' AND (work IS NOT NULL OR starts_with(url, 'workflow:'))
        THEN coalesce(data ->> 'output', response) END
FROM executions LEFT JOIN run_contexts ON execution_id = id
WHERE scheduled_time >= make_timestamp($fire) AND NOT contains(executions.job_id, '.') AND coalesce(
    starts_with(work || '/', $work::VARCHAR || '/'),
    id = $run OR trigger = 'replay' OR (trigger IN ('backfill', 'workflow') AND scheduled_time = make_timestamp($fire))
)
ORDER BY executions.raft_index, executions.raft_pos
