-- Analyzed runs due since $since (microseconds) that failed, the newest $most; oldest first.
SELECT job_id, id, epoch_us(scheduled_time) AS at_us, cause
FROM {analyzed_runs}
WHERE is_failure
    AND epoch_us(scheduled_time) >= $since
    AND id NOT IN (SELECT execution_id FROM injections)
QUALIFY row_number() OVER (ORDER BY scheduled_time DESC) <= $most
ORDER BY scheduled_time, job_id
