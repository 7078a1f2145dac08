-- How many scheduled runs of each job ended since $since, and how many of them failed.
SELECT job_id, count(*), count(*) FILTER (status <> 'success')
FROM executions
WHERE completed_at >= make_timestamp($since) AND trigger = 'schedule'
    AND status IN ('success', 'failed', 'unknown')
    AND id NOT IN (SELECT execution_id FROM injections WHERE attempt IS NULL AND effect = 'failure')
GROUP BY job_id
