-- How long each step of a workflow took in its latest hundred runs, where all of it went well:
-- the median, in milliseconds, from the beginning of its first entry to the end of its last.
SELECT step, median(took_ms)
FROM (
    SELECT s.step, epoch_ms(max(s.completed_at)) - epoch_ms(min(s.started_at)) AS took_ms
    FROM workflow_steps s
    JOIN (
        SELECT id FROM executions
        WHERE job_id = $job_id AND status <> 'skipped'
            AND id NOT IN (SELECT execution_id FROM injections)
        ORDER BY completed_at DESC
        LIMIT 100
    ) run ON run.id = s.run_id
    WHERE s.started_at IS NOT NULL
    GROUP BY s.run_id, s.step
    HAVING bool_and(s.status = 'success')
)
GROUP BY step
