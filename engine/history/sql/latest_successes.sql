-- For each of $jobs, the latest fire time or request after $since whose work has succeeded.
SELECT job_id, epoch_us(max(scheduled_time))
FROM executions
WHERE status = 'success' AND job_id IN (SELECT unnest($jobs::VARCHAR[])) AND scheduled_time > make_timestamp($since)
GROUP BY job_id
