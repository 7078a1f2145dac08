-- The one definition of a run, a failure, a missed fire time and a duration. `views.py` describes the columns.
-- Times stay in UTC without a zone here, so that a filter on them skips row groups.
SELECT
    * REPLACE (
        coalesce(fires, 1) AS fires,
        -- Rows that were copied from a node of an earlier release have no cause.
        if(status IN ('failed', 'unknown'), coalesce(cause_line, nullif(error, ''), reason), NULL) AS cause_line,
        if(status = 'skipped', NULL, duration_ms) AS duration_ms,
        if(status = 'skipped' OR trigger <> 'schedule', NULL, lateness_ms) AS lateness_ms
    ),
    if(status IN ('failed', 'unknown'), coalesce(failure_cause, nullif(error, ''), reason), NULL) AS cause,
    executions.lateness_ms AS delay_ms,
    namespace || '/' || job_name AS job,
    {outcome} AS outcome,
    status <> 'skipped' AS is_run,
    status = 'success' AS is_success,
    status IN ('failed', 'unknown') AND outcome = 'failed' AS is_failure,
    if(is_run, 0, coalesce(fires, 1)) AS skipped,
    if(status IN ('skipped', 'cancelled') AND outcome = 'missed', coalesce(fires, 1), 0) AS missed,
    (is_success OR is_failure)::INTEGER + missed AS evaluated
FROM executions
WHERE reason_code IS DISTINCT FROM 'marked_wrong' -- such a record only flags the work of an earlier run
