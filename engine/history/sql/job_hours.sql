-- For each of $jobs, the latest $most hours with scheduled runs, oldest first: the hour's first run, with the
-- geometric mean duration of its successful runs. An hour counts as failed if most of its runs failed.
SELECT
    job_id,
    arg_min(id, scheduled_time) AS id,
    epoch_us(min(scheduled_time)) AS at_us,
    exp(avg(ln(duration_ms + 1)) FILTER (WHERE status = 'success')) - 1 AS duration_ms,
    avg(lateness_ms) AS lateness_ms,
    avg((status <> 'success')::INTEGER) > 0.5 AS failed,
    max(attempts) AS attempts,
    max(job_version) AS job_version
FROM executions
WHERE list_contains($jobs, job_id) AND trigger = 'schedule'
    AND status IN ('success', 'failed', 'unknown')
    AND id NOT IN (SELECT execution_id FROM injections)
GROUP BY job_id, date_trunc('hour', scheduled_time)
QUALIFY row_number() OVER (PARTITION BY job_id ORDER BY min(scheduled_time) DESC) <= $most
ORDER BY job_id, at_us
