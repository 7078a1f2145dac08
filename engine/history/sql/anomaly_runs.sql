-- The runs of $job that were due from $first to $last (microseconds), by hour of the day in $zone, with the latest
-- $most of those that an anomaly is about. $kind says which those are. As in detection, the scheduled runs and the
-- others are separate series, and only the series of the example run, $run, counts.
WITH period AS (
    SELECT
        id, epoch_us(scheduled_time) AS at_us, status, duration_ms, error, cause_line, is_failure,
        hour(make_timestamptz(at_us) AT TIME ZONE $zone::VARCHAR) AS hour,
        trigger = 'schedule' AS is_scheduled,
        CASE $kind
            WHEN 'failures' THEN is_failure
            WHEN 'hour' THEN is_failure AND hour = hour(make_timestamptz($first) AT TIME ZONE $zone::VARCHAR)
            WHEN 'level' THEN is_success
            ELSE id = $run OR id IN (SELECT unnest($outliers::VARCHAR[]))
        END AS is_affected
    FROM {analyzed_runs}
    WHERE job_id = $job AND scheduled_time BETWEEN make_timestamp($first) AND make_timestamp($last)
        AND id NOT IN (SELECT execution_id FROM injections)
    QUALIFY coalesce(is_scheduled = bool_or(is_scheduled) FILTER (id = $run) OVER (), true)
)
SELECT
    hour, count(*), count(*) FILTER (is_failure), count(*) FILTER (is_affected),
    coalesce(max_by((at_us, id, status, duration_ms, error, cause_line), at_us, $most) FILTER (is_affected), [])
FROM period
GROUP BY hour
ORDER BY hour
