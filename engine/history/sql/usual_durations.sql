-- The median duration of each job's runs that were due since $since, in milliseconds.
SELECT job_id, median(duration_ms) AS duration_ms
FROM executions
WHERE scheduled_time >= make_timestamp($since) AND duration_ms IS NOT NULL
    AND id NOT IN (SELECT execution_id FROM injections)
GROUP BY job_id
