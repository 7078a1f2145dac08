-- The last success of each given job, among the rows written within a year of the newest row.
SELECT job_id, epoch_us(max(completed_at)) AS completed_us
FROM {all_runs}
WHERE is_success
    AND job_id IN (SELECT unnest($jobs))
    AND recorded_at >= (SELECT max(recorded_at) FROM executions) - INTERVAL 366 DAY
GROUP BY job_id
