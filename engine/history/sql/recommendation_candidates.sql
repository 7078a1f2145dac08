-- The jobs whose scheduled runs since $since suggest a better schedule or retry policy, the most
-- promising first. The thresholds are looser than those of the analysis that follows. An hour of the
-- day is returned as its latest fire time in microseconds, so that it can be converted to any zone.
WITH hours AS (
    SELECT
        job_id,
        epoch_us(max(scheduled_time)) AS at_us,
        count(*) AS runs,
        count(*) FILTER (status <> 'success') AS failed,
        count(*) FILTER (attempts > 1) AS retried,
        count(*) FILTER (attempts > 1 AND status <> 'success') AS exhausted,
        avg(ln(1 + abs(lateness_ms + duration_ms))) AS log_ms,
        stddev_pop(ln(1 + abs(lateness_ms + duration_ms))) AS spread
    FROM executions
    WHERE scheduled_time >= make_timestamp($since) AND trigger = 'schedule'
        AND status IN ('success', 'failed', 'unknown')
    GROUP BY job_id, epoch_us(scheduled_time) // 3600000000 % 24
),
compared AS (
    SELECT
        *,
        nullif(sum(runs) OVER job - runs, 0) AS other_runs,
        (sum(failed) OVER job - failed) / other_runs AS other_failing,
        (sum(runs * log_ms) OVER job - runs * log_ms) / other_runs AS other_log_ms
    FROM hours
    WINDOW job AS (PARTITION BY job_id)
),
rated AS (
    SELECT
        *,
        failed - runs * other_failing AS extra_failures,
        runs * (exp(log_ms) - exp(other_log_ms)) AS extra_ms,
        runs >= $hour_runs
            AND extra_failures > greatest(3, 0.03 * runs, 3 * sqrt(runs * other_failing))
            AS is_failing,
        runs >= $hour_runs
            AND log_ms - other_log_ms > greatest(ln(1.15), 3 * spread / sqrt(runs)) AS is_slow
    FROM compared
)
SELECT
    job_id,
    coalesce(list(at_us) FILTER (runs >= $hour_runs), []) AS rated_us,
    coalesce(list(at_us) FILTER (is_failing OR is_slow), []) AS worse_us,
    sum(retried) >= $retried_runs AS has_retries
FROM rated
GROUP BY job_id
HAVING sum(runs) >= $job_runs AND (has_retries OR bool_or(is_failing OR is_slow))
ORDER BY
    coalesce(sum(extra_failures) FILTER (is_failing), 0) + if(has_retries, sum(exhausted), 0) DESC,
    coalesce(sum(extra_ms) FILTER (is_slow), 0) DESC,
    job_id
