-- The median duration of a job's latest 100 successful runs, in milliseconds.
SELECT median(duration_ms)
FROM (
    SELECT duration_ms FROM {all_runs}
    WHERE job_id = $job_id AND is_success AND duration_ms IS NOT NULL
        AND id NOT IN (SELECT execution_id FROM injections)
    ORDER BY completed_at DESC
    LIMIT 100
)
