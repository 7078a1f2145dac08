-- The share of each job's analyzed runs since $since (microseconds) that failed.
SELECT job_id, avg(is_failure::INTEGER)
FROM {analyzed_runs}
WHERE epoch_us(scheduled_time) >= $since
    AND id NOT IN (SELECT execution_id FROM injections)
GROUP BY job_id
