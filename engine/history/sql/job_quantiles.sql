-- Exact quantiles over the runs of one job that `derived_week_profiles` sums.
SELECT
    quantile_cont(duration_ms, [0.5, 0.9, 0.95, 0.99]) AS duration_ms,
    quantile_cont(lateness_ms, [0.5, 0.9, 0.95, 0.99]) AS lateness_ms
FROM {all_runs}
WHERE job_id = $job_id AND trigger IN ('schedule', 'event', 'workflow') AND is_run
    AND ($ended_since::BIGINT IS NULL OR completed_at >= make_timestamp($ended_since))
    AND ($ended_until::BIGINT IS NULL OR completed_at < make_timestamp($ended_until))
    AND id NOT IN (SELECT execution_id FROM injections)
