-- The metrics, CPU time and peak memory of each given job's last successful run, within a year of the newest row.
WITH latest AS (
    SELECT job_id, unnest(arg_max({'id': id, 'cpu_ms': cpu_ms, 'memory': peak_memory_bytes}, completed_at))
    FROM {all_runs}
    WHERE is_success
        AND job_id IN (SELECT unnest($jobs))
        AND recorded_at >= (SELECT max(recorded_at) FROM executions) - INTERVAL 366 DAY
    GROUP BY job_id
)
SELECT latest.job_id, name, value FROM latest JOIN run_metrics ON id = execution_id
UNION ALL SELECT job_id, 'cpu_ms', cpu_ms FROM latest WHERE cpu_ms IS NOT NULL
UNION ALL SELECT job_id, 'peak_memory_bytes', memory FROM latest WHERE memory IS NOT NULL
