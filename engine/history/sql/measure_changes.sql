-- The changes that anomaly detection has found, for reports and rankings. A run or two that were only slow are none.
SELECT
    id, job_id, job_name, namespace, job, type, coalesce(metric, '') AS metric,
    CASE WHEN detector = 'metric_missing' THEN 'No longer reported'
        WHEN detector = 'metric_stuck' THEN 'Stopped moving'
        WHEN type = 'metric' AND value = 0 THEN 'Dropped to zero'
        WHEN type = 'slowdown' OR value > high OR (value >= low AND value * value >= low * high) THEN 'Rose'
        ELSE 'Fell' END AS change,
    harm, score, state, first_at, last_at, detected_at, evidence
FROM ({source}) JOIN (SELECT id, min(recorded_at) AS detected_at FROM findings GROUP BY id) USING (id)
WHERE harm <> 'low' AND type IN ('metric', 'slowdown', 'speedup', 'outlier', 'failures')
