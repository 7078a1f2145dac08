-- Analyzed runs due since $since (microseconds) that failed, the newest $most; oldest first. Each has the fire time of
-- its job's next success.
WITH period AS NOT MATERIALIZED (
    SELECT job_id, id, epoch_us(scheduled_time) AS at_us, cause, cause_line, is_failure,
        cause_line = error AND (method = 'PING' OR (method = 'RUN' AND status_code <> 0)) AS has_only_status
    FROM {analyzed_runs}
    WHERE epoch_us(scheduled_time) >= $since AND id NOT IN (SELECT execution_id FROM injections)
),
failed AS (FROM period WHERE is_failure ORDER BY at_us DESC LIMIT $most),
succeeded AS (SELECT job_id, at_us FROM period WHERE NOT is_failure AND job_id IN (SELECT job_id FROM failed))
SELECT
    failed.job_id, id, failed.at_us, coalesce(cause, ''), coalesce(cause_line, cause, ''), succeeded.at_us,
    coalesce(has_only_status, false)
FROM failed ASOF LEFT JOIN succeeded ON failed.job_id = succeeded.job_id AND failed.at_us < succeeded.at_us
ORDER BY failed.at_us, failed.job_id
