-- The outcomes of some jobs' runs in steps of $step microseconds, from $since on.
SELECT
    (scheduled_us - $since) // $step * $step + $since AS at_us,
    coalesce(sum(fires) FILTER (is_success OR is_failure), 0)::BIGINT AS runs,
    count(*) FILTER (is_failure) AS failed,
    coalesce(sum(fires) FILTER (is_missed), 0)::BIGINT AS missed,
    coalesce(
        sum(fires) FILTER (NOT (is_success OR is_failure OR is_missed OR is_excluded)),
        0
    )::BIGINT AS skipped,
    (coalesce(max(lateness_ms) FILTER (trigger = 'schedule'), 0) * 1000)::BIGINT AS late_us
FROM (
    SELECT
        *,
        epoch_us(scheduled_time) AS scheduled_us,
        NOT is_run AND {reason} = 'too_late' AS is_missed,
        NOT is_run AND list_contains($excluded, {reason}) AS is_excluded
    FROM {all_runs}
    WHERE job_id IN (SELECT unnest($jobs::VARCHAR[])) AND trigger <> 'backfill'
        AND scheduled_time >= make_timestamp($since) AND scheduled_time < make_timestamp($until)
)
GROUP BY at_us
ORDER BY at_us
