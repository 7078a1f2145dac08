-- A job's latest $most failures since $since, newest first, with times in microseconds. If its next run
-- succeeded, a row also has the first later success of this job or of any job on its $host.
WITH own AS (
    SELECT
        id, is_failure, job_version, attempts, status_code, duration_ms, started_at, completed_at,
        coalesce(nullif(error, ''), reason) AS error, cause, cause_line, method,
        lead(is_success) OVER (ORDER BY started_at) AS has_recovered
    FROM {all_runs}
    WHERE job_id = $job_id AND started_at IS NOT NULL
        AND (is_success OR is_failure)
        AND id NOT IN (SELECT execution_id FROM injections)
        AND completed_at >= make_timestamp($since)
),
good AS (
    SELECT started_at FROM {all_runs}
    WHERE is_success AND started_at IS NOT NULL
        AND completed_at >= make_timestamp($since)
        AND (job_id = $job_id OR ($host <> '' AND starts_with(url, $host)))
)
SELECT
    id, job_version, attempts, status_code, duration_ms, error,
    epoch_us(own.started_at), epoch_us(own.completed_at),
    CASE WHEN has_recovered THEN epoch_us(good.started_at) END,
    cause, cause_line, coalesce(method, '')
FROM own ASOF LEFT JOIN good ON own.completed_at <= good.started_at
WHERE is_failure
ORDER BY own.started_at DESC
LIMIT $most
