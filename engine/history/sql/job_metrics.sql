-- The metrics, CPU time and peak memory of the successful runs of $jobs up to $until, with the columns of
-- `job_runs.sql` and the value as `duration_ms`. Each metric has its latest $most scheduled runs and as many others.
-- $metric selects one metric. With $by_hour, a row has the mean of an hour's runs. Otherwise, the reported metrics of
-- reruns, backfills and their steps follow those of their fire time, because they replace its result.
-- `item` tells the entries of a fan-out apart, which share their fire time.
WITH candidates AS (
    SELECT *, true AS is_analyzed FROM {analyzed_runs}
    UNION ALL
    SELECT *, false FROM {all_runs}
    WHERE NOT $by_hour AND (trigger IN ('replay', 'backfill') OR (trigger = 'workflow' AND id NOT IN (
        SELECT id FROM {analyzed_runs} WHERE list_contains($jobs, job_id)
    )))
),
runs AS (
    SELECT job_id, id, epoch_us(scheduled_time) AS at_us, job_version, completed_at, cpu_ms, peak_memory_bytes,
        is_analyzed, trigger IN ('replay', 'backfill') AS is_repeat,
        trigger IN ('schedule', 'backfill') OR (trigger = 'replay' AND contains(coalesce(work_key, ''), '@')
            AND NOT contains(work_key, '/')) AS is_scheduled,
        coalesce(item, -1) AS item
    FROM candidates LEFT JOIN {step_items} ON step_run = if(trigger = 'replay', work_key, id)
    WHERE list_contains($jobs, job_id) AND is_success AND id NOT IN (SELECT execution_id FROM injections)
        AND ($until::BIGINT IS NULL OR scheduled_time <= make_timestamp($until))
),
measured AS (
    SELECT runs.*, name AS metric, value
    FROM runs JOIN (SELECT execution_id, name, value FROM run_metrics WHERE list_contains($jobs, job_id)) ON id = execution_id
    UNION ALL SELECT *, 'cpu_ms', cpu_ms FROM runs WHERE is_analyzed
    UNION ALL SELECT *, 'peak_memory_bytes', peak_memory_bytes FROM runs WHERE is_analyzed
)
SELECT
    job_id, metric, is_scheduled, is_repeat, arg_min(id, at_us) AS id, min(at_us) AS at_us, avg(value) AS duration_ms,
    min(item) AS item, max(job_version) AS job_version, 0.0 AS lateness_ms, false AS failed, 1 AS attempts,
    false AS follows_experiment
FROM measured
WHERE value IS NOT NULL AND ($metric::VARCHAR IS NULL OR metric = $metric)
GROUP BY job_id, metric, is_scheduled, is_repeat, if($by_hour, (at_us // 3600000000)::VARCHAR, id)
QUALIFY row_number() OVER (PARTITION BY job_id, metric, is_scheduled ORDER BY min(at_us) DESC) <= $most
ORDER BY job_id, metric, at_us, min(completed_at)
