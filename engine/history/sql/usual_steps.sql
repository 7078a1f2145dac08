-- The median duration of each step in a workflow's latest 100 runs, counting only steps that fully succeeded.
-- It is in milliseconds, from the start of the step's first entry to the end of its last.
SELECT step, median(took_ms)
FROM (
    SELECT s.step, epoch_ms(max(s.completed_at)) - epoch_ms(min(s.started_at)) AS took_ms
    FROM workflow_steps s
    JOIN (
        SELECT id FROM {all_runs}
        WHERE job_id = $job_id AND is_run
            AND id NOT IN (SELECT execution_id FROM injections)
        ORDER BY completed_at DESC
        LIMIT 100
    ) run ON run.id = s.run_id
    WHERE s.started_at IS NOT NULL
    GROUP BY s.run_id, s.step
    HAVING bool_and(s.status = 'success')
)
GROUP BY step
