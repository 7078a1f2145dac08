-- The jobs with scheduled runs that ended in [$since, $until), busiest first.
SELECT job_id
FROM executions
WHERE trigger = 'schedule' AND status IN ('success', 'failed', 'unknown')
    AND scheduled_time >= make_timestamp($since) AND scheduled_time < make_timestamp($until)
GROUP BY job_id
ORDER BY count(*) DESC, job_id
