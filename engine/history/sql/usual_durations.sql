-- The median duration of each job's regular runs since $since, in milliseconds.
SELECT job_id, median(duration_ms) AS duration_ms
FROM {regular_runs}
GROUP BY job_id
