-- The latest $most scheduled runs of each of $jobs up to $until, and as many other analyzed runs, oldest first.
-- Times are in microseconds.
-- Runs that an experiment affected are left out unless $with_injected. `follows_experiment` marks
-- the run after the gap that they leave.
WITH runs AS (
    SELECT
        job_id,
        id,
        epoch_us(scheduled_time) AS at_us,
        duration_ms,
        delay_ms AS lateness_ms,
        is_failure AS failed,
        trigger = 'schedule' AS is_scheduled,
        attempts,
        job_version
    FROM {analyzed_runs}
    WHERE list_contains($jobs, job_id) AND (is_scheduled OR NOT $scheduled_only)
        AND ($until::BIGINT IS NULL OR scheduled_time <= make_timestamp($until))
        AND ($ended_since::BIGINT IS NULL OR completed_at >= make_timestamp($ended_since))
        AND ($ended_until::BIGINT IS NULL OR completed_at < make_timestamp($ended_until))
        AND id NOT IN (SELECT execution_id FROM injections WHERE NOT $with_injected)
    QUALIFY row_number() OVER (PARTITION BY job_id, is_scheduled ORDER BY scheduled_time DESC) <= $most
),
affected AS (
    SELECT job_id, epoch_us(scheduled_time) AS affected_us
    FROM injections
    WHERE list_contains($jobs, job_id)
)
SELECT
    runs.*,
    coalesce(affected_us > lag(at_us) OVER (PARTITION BY runs.job_id, is_scheduled ORDER BY at_us), false)
        AS follows_experiment
FROM runs ASOF LEFT JOIN affected ON runs.job_id = affected.job_id AND at_us > affected_us
ORDER BY runs.job_id, at_us
