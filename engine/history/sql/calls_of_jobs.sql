-- A histogram of each job's attempt durations since $since, with eight buckets per doubling from 1 ms.
SELECT job_id,
    round(8 * log2(greatest(duration_ms, 0.01)))::INTEGER AS step,
    count(*) AS calls,
    count(*) FILTER (WHERE outcome IN ('failed', 'timeout')) AS failed
FROM attempts
WHERE completed_at >= make_timestamp($since)
    AND execution_id NOT IN (SELECT execution_id FROM injections)
GROUP BY ALL
