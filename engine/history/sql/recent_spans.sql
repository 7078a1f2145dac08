-- The latest $most regular runs of each of $jobs that started in [$since, $until), the latest first. Times are in microseconds.
SELECT job_id, epoch_us(started_at) AS start_us, (1000 * duration_ms)::BIGINT, is_success,
    cpu_ms / nullif(duration_ms, 0) AS cores, peak_memory_bytes / 2 ^ 30 AS gibibytes
FROM {regular_runs}
WHERE job_id IN (SELECT unnest($jobs::VARCHAR[]))
    AND started_at >= make_timestamp($since) AND started_at < make_timestamp($until)
QUALIFY row_number() OVER (PARTITION BY job_id ORDER BY started_at DESC) <= $most
ORDER BY start_us DESC
