-- Of each of $jobs the latest $most hours with successful runs that were due from $since on and over
-- by $until, oldest first: the first fire time, and the geometric mean of the durations.
SELECT
    job_id,
    epoch_us(min(scheduled_time)) AS at_us,
    -- Rounded, so that the order in which a node adds the values does not matter.
    round(exp(avg(ln(greatest(duration_ms, 0) + 1))) - 1, 3) AS duration_ms
FROM {all_runs}
WHERE is_success AND trigger = 'schedule' AND duration_ms IS NOT NULL
    AND id NOT IN (SELECT execution_id FROM injections)
    AND scheduled_time >= make_timestamp($since) AND completed_at < make_timestamp($until)
    AND job_id IN (SELECT unnest($jobs))
GROUP BY job_id, date_trunc('hour', scheduled_time)
QUALIFY row_number() OVER (PARTITION BY job_id ORDER BY min(scheduled_time) DESC) <= $most
ORDER BY job_id, at_us
