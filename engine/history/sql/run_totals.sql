-- The figures of the runs that ended in a window. The source has those of one job or step, or of all jobs.
SELECT
    count(*) FILTER (is_run) AS runs,
    count(*) FILTER (is_success) AS success,
    count(*) FILTER (is_failure) AS failures,
    coalesce(sum(missed), 0)::BIGINT AS missed,
    success / nullif(sum(evaluated), 0) AS success_rate,
    quantile_cont(if($job_id IS NULL, NULL, duration_ms), [0.5, 0.95, 0.99]) AS duration_ms,
    quantile_cont(lateness_ms, [0.5, 0.95, 0.99]) AS lateness_ms,
    epoch_us(min(completed_at)) AS first_us,
    {
        'success': success,
        'failed': count(*) FILTER (status = 'failed'),
        'skipped': coalesce(sum(skipped), 0)::BIGINT,
        'cancelled': count(*) FILTER (status = 'cancelled'),
        'unknown': count(*) FILTER (status = 'unknown')
    } AS counts
FROM {source}
WHERE completed_at >= make_timestamp($since) AND completed_at <= make_timestamp($until)
