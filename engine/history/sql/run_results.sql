-- The runs with their metrics and outputs. A run's metrics are recorded with it, so a filter on d also limits them.
-- Only an imported run has another d than its metrics, which have the day of the import. The second join finds those.
SELECT * EXCLUDE (later_metrics)
    REPLACE (coalesce(metrics, later_metrics, '{}')::JSON AS metrics, coalesce(outputs, '{}')::JSON AS outputs)
FROM {source}
LEFT JOIN (
    SELECT execution_id AS id, d, json_group_object(name, value) AS metrics FROM run_metrics GROUP BY id, d
) USING (id, d)
LEFT JOIN (
    SELECT execution_id AS id, json_group_object(name, value) AS later_metrics
    FROM run_metrics WHERE scheduled_time < d GROUP BY id
) USING (id)
LEFT JOIN (SELECT execution_id AS id, attempt AS attempts, outputs FROM attempt_reports) USING (id, attempts)
