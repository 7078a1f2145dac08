-- The latest $most runs since $since that succeeded or failed, of $job_id or else of each job.
-- `analytics/advice/claims.py` selects the same runs for users.
WITH repaired AS (
    SELECT replay_of AS id, job_version, epoch_us(min(started_at)) AS rerun_us FROM {all_runs}
    WHERE replay_of <> '' AND is_success
    GROUP BY 1, 2
),
recent AS (
    SELECT
        job_id,
        id,
        epoch_us(scheduled_time) AS at_us,
        epoch_us(started_at) AS started_us,
        duration_ms,
        coalesce(delay_ms, 0) AS lateness_ms,
        is_failure AS failed,
        attempts,
        job_version,
        trigger = 'schedule' AS is_scheduled
    FROM {runs}
    WHERE scheduled_time >= make_timestamp($since) AND (is_success OR is_failure)
        AND ($job_id::VARCHAR IS NULL OR job_id = $job_id)
        AND started_at IS NOT NULL AND id NOT IN (SELECT execution_id FROM injections)
    QUALIFY row_number() OVER (PARTITION BY job_id ORDER BY scheduled_time DESC) <= $most
)
SELECT recent.* EXCLUDE (id), coalesce(rerun_us - started_us - 1000 * duration_ms <= $reach, false) AS is_repaired
FROM recent LEFT JOIN repaired USING (id, job_version)
ORDER BY job_id, at_us
