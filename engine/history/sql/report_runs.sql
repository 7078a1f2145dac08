-- The runs that a report covers: those in [$since, $until), and in the equally long period from $before.
-- `wall` is the time in the report's zone. A skipped row counts `fires` times. A cause is the error or reason
-- with its numbers normalized, so that similar errors are grouped.
CREATE TEMP TABLE runs AS
WITH segments AS (
    SELECT unnest($starts::BIGINT[]) AS begins, unnest($ends::BIGINT[]) AS ends,
        unnest($offsets::BIGINT[]) AS shift
),
chosen AS (
    SELECT *, epoch_us(coalesce(started_at, if(trigger = 'replay', completed_at, scheduled_time))) AS at_us
    FROM executions
    WHERE completed_at >= make_timestamp($before)
        AND at_us >= $before AND at_us < $until
        AND ($upto IS NULL OR raft_index <= $upto)
        AND ($namespace IS NULL OR namespace = $namespace)
        AND ($job IS NULL OR job_id = $job OR namespace || '/' || job_name = $job)
        AND ($tags = '{}' OR json_contains(tags, $tags))
        AND ($keys IS NULL OR list_has_all(json_keys(tags), $keys::VARCHAR[]))
)
SELECT
    at_us >= $since AS current,
    namespace || '/' || job_name AS job,
    status,
    {outcome} AS outcome,
    trigger,
    make_timestamp(at_us) AS began,
    make_timestamp(at_us + shift) AS wall,
    completed_at AS ended,
    duration_ms,
    lateness_ms,
    attempts,
    status_code,
    coalesce(nullif(regexp_extract(url, '^[A-Za-z][A-Za-z0-9+.-]*://(?:[^/?#@]*@)?([^/?#]+)', 1), ''),
        'unknown') AS host,
    CASE WHEN status IN ('failed', 'unknown') THEN left(regexp_replace(
        coalesce(nullif(error, ''), nullif(reason, ''), 'no reason was recorded'),
        '\d{4,}|\d+(?:\.\d+)? ?m?s\b', '#', 'g'), 160) END AS cause,
    coalesce(fires, 1) AS fires
FROM chosen JOIN segments ON at_us >= begins AND at_us < ends
