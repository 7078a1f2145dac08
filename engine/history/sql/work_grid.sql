-- For each of $jobs, the days that have finished work, and their counts as "failed,missed,skipped,repaired,succeeded".
-- $midnights has the start of each day in each zone, and the end of the last. The work in $open is left out.
-- Long ranges are listed instead of counted, together with the times that have been repeated.
WITH zones AS (
    SELECT unnest(from_json($jobs, '[{"job_id": "VARCHAR", "zone": "INTEGER", "since_us": "BIGINT"}]'), recursive := true)
),
midnights AS (
    SELECT unnest(from_json($midnights, '[{"zone": "INTEGER", "day": "BIGINT", "at_us": "BIGINT"}]'), recursive := true)
),
chosen AS NOT MATERIALIZED (
    FROM executions SEMI JOIN zones USING (job_id)
    WHERE completed_at >= make_timestamp($ended_since) AND trigger <> 'workflow'
),
finished AS (
    SELECT
        job_id, zone, kind, fires, epoch_us(due_at) AS due_us, epoch_us(last_fire_time) AS last_us,
        is_repeated,
        CASE WHEN outcome = 'succeeded' AND is_repeated THEN 'repaired'
            WHEN outcome = 'missed' AND kind = 'request' AND reason_code = $replaced THEN 'skipped'
            ELSE outcome END AS state,
        round((due_us - since_us) / 86400e6)::BIGINT AS nearest_day  -- not every day has 24 hours
    FROM {work} JOIN zones USING (job_id)
    WHERE kind IN ('fire_time', 'request') AND ($open = '[]' OR work NOT IN (SELECT unnest(from_json($open, '["VARCHAR"]'))))
),
cells AS (
    SELECT
        job_id, if(last_us IS NULL, day - (due_us < at_us)::INTEGER, NULL) AS position,
        concat_ws(
            ',', count_if(state = 'failed'), count_if(state = 'missed'), count_if(state = 'skipped'),
            count_if(state = 'repaired'), count_if(state = 'succeeded')
        ) AS counts,
        list((state, due_us, last_us, fires)) FILTER (last_us IS NOT NULL) AS ranges,
        list(due_us) FILTER (is_repeated AND kind = 'fire_time') AS repeats
    FROM finished LEFT JOIN midnights ON finished.zone = midnights.zone AND nearest_day = day
    GROUP BY job_id, position
)
SELECT
    job_id,
    coalesce(list(position) FILTER (position BETWEEN 0 AND $days - 1), []),
    coalesce(list(counts) FILTER (position BETWEEN 0 AND $days - 1), []),
    coalesce(any_value(ranges), []),
    coalesce(flatten(list(repeats) FILTER (repeats IS NOT NULL)), [])
FROM cells
GROUP BY job_id
