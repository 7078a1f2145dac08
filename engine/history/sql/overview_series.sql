-- Totals of a window by buckets of $bucket microseconds, numbered from $start.
SELECT
    (epoch_us(completed_at) - $start::BIGINT) // $bucket::BIGINT AS bucket,
    count(*) FILTER (is_success) AS success,
    count(*) FILTER (is_failure) AS failed,
    sum(fires)::BIGINT - success - failed AS other,
    quantile_cont(lateness_ms, 0.95) AS lateness_p95_ms
FROM {runs}
WHERE completed_at >= make_timestamp($since) AND completed_at <= make_timestamp($until)
GROUP BY 1
