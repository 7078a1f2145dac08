-- The latest record of each anomaly. `type` is the SQL form of `anomaly_type`.
SELECT
    *,
    CASE WHEN detector IN ('lasting_change', 'level_shift')
            THEN if(value * value >= low * high, 'slowdown', 'speedup')
        WHEN signal = 'failures' THEN 'failures'
        WHEN signal = 'cadence' THEN 'irregular'
        ELSE 'outlier' END AS type,
    namespace || '/' || job_name AS job
FROM findings
QUALIFY row_number() OVER (PARTITION BY id ORDER BY raft_index DESC, raft_pos DESC) = 1
