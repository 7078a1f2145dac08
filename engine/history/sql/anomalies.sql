-- The latest record of each anomaly. `type` and `harm` are the SQL forms of `anomaly_type` and `harm`.
SELECT
    *,
    CASE WHEN signal IN ('metric', 'table') THEN signal
        WHEN detector IN ('lasting_change', 'level_shift')
            THEN if(value * value >= low * high, 'slowdown', 'speedup')
        WHEN signal = 'failures' THEN 'failures'
        WHEN signal = 'cadence' THEN 'irregular'
        ELSE 'outlier' END AS type,
    CASE WHEN signal IN ('failures', 'table') OR (signal = 'metric' AND value = 0) THEN 'high'
        WHEN signal <> 'cadence' AND coalesce(metric, '') IN ('', 'cpu_ms', 'peak_memory_bytes')
            AND detector NOT IN ('lasting_change', 'level_shift') AND runs <= 2 AND value > high AND score < 10 THEN 'low'
        ELSE 'medium' END AS harm,
    namespace || '/' || job_name AS job
FROM findings
QUALIFY row_number() OVER (PARTITION BY id ORDER BY raft_index DESC, raft_pos DESC) = 1
