-- For each metric of a job's successful runs, and for their CPU time and peak memory: a summary, and the latest
-- $most values, newest first. Manual runs count too, so that a new metric shows as soon as a user tries it.
-- $ids, a JSON list, limits this to some of the runs.
WITH runs AS (
    SELECT id, scheduled_time, completed_at, trigger IN ('replay', 'backfill') AS is_repeat, cpu_ms, peak_memory_bytes, item
    FROM {all_runs} LEFT JOIN {step_items} ON step_run = if(trigger = 'replay', work_key, id)
    WHERE job_id = $job_id AND is_success AND id NOT IN (SELECT execution_id FROM injections)
        AND ($ended_since::BIGINT IS NULL OR completed_at >= make_timestamp($ended_since))
        AND ($ended_until::BIGINT IS NULL OR completed_at < make_timestamp($ended_until))
        AND ($ids::VARCHAR IS NULL OR id IN (SELECT unnest($ids::JSON::VARCHAR[])))
),
measured AS (
    SELECT runs.*, name, value, 0 AS position
    FROM runs JOIN (FROM run_metrics WHERE job_id = $job_id) ON id = execution_id
    UNION ALL SELECT *, 'cpu_ms', cpu_ms, 1 FROM runs
    UNION ALL SELECT *, 'peak_memory_bytes', peak_memory_bytes, 2 FROM runs
)
SELECT
    name, count(*), min(value), quantile_cont(value, [0.5, 0.95]), max(value),
    max_by((epoch_us(scheduled_time), id, value, is_repeat, item), (scheduled_time, completed_at), $most)
FROM measured
WHERE value IS NOT NULL
GROUP BY position, name
ORDER BY position, max(scheduled_time) DESC, name
LIMIT $metrics_max
