-- The terms of each job's success rate since $since: its evaluated runs, and those that failed or were missed.
SELECT job_id, sum(evaluated), sum(evaluated) - count(*) FILTER (is_success)
FROM {runs}
WHERE completed_at >= make_timestamp($since) AND evaluated > 0
    AND id NOT IN (SELECT execution_id FROM injections WHERE attempt IS NULL AND effect = 'failure')
GROUP BY job_id
