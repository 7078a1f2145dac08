-- Totals of one job's runs in a window. Skipped fire times do not count as runs.
SELECT
    count(*) FILTER (status <> 'skipped') AS runs,
    count(*) FILTER (status = 'success') AS success,
    count(*) FILTER (status = 'failed') AS failed,
    quantile_cont(duration_ms, [0.5, 0.95, 0.99]) FILTER (status <> 'skipped') AS duration_ms,
    quantile_cont(lateness_ms, [0.5, 0.95, 0.99])
        FILTER (trigger = 'schedule' AND status <> 'skipped') AS lateness_ms,
    coalesce(sum(fires) FILTER ({outcome} = 'missed'), 0)::BIGINT AS missed,
    coalesce(sum(fires) FILTER ({outcome} IN ('failed', 'missed')), 0)::BIGINT AS lost
FROM executions
WHERE job_id = $job_id
    AND completed_at >= make_timestamp($since) AND completed_at <= make_timestamp($until)
