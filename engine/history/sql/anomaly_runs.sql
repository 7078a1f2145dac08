-- The runs of $job that were due from $first to $last (microseconds), by hour of the day in $zone, with the latest
-- $most of those that an anomaly is about. $kind says which those are. As in detection, only the durations of
-- scheduled runs count if there are any.
WITH period AS (
    SELECT
        id, epoch_us(scheduled_time) AS at_us, status, duration_ms, error, is_failure,
        hour(make_timestamptz(at_us) AT TIME ZONE $zone::VARCHAR) AS hour,
        is_success AND (trigger = 'schedule' OR NOT bool_or(trigger = 'schedule') OVER ()) AS is_compared,
        CASE $kind
            WHEN 'failures' THEN is_failure
            WHEN 'hour' THEN is_failure AND hour = hour(make_timestamptz($first) AT TIME ZONE $zone::VARCHAR)
            WHEN 'level' THEN is_compared
            WHEN 'outliers' THEN is_compared AND duration_ms NOT BETWEEN $low AND $high
            ELSE id = $run
        END AS is_affected
    FROM {analyzed_runs}
    WHERE job_id = $job AND scheduled_time BETWEEN make_timestamp($first) AND make_timestamp($last)
        AND id NOT IN (SELECT execution_id FROM injections)
)
SELECT
    hour, count(*), count(*) FILTER (is_failure), count(*) FILTER (is_affected),
    coalesce(max_by((at_us, id, status, duration_ms, error), at_us, $most) FILTER (is_affected), [])
FROM period
GROUP BY hour
ORDER BY hour
