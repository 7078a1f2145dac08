-- The runs with their metrics and outputs. A run's metrics are recorded with it, so a filter on d also limits them.
SELECT * REPLACE (coalesce(metrics, '{}')::JSON AS metrics, coalesce(outputs, '{}')::JSON AS outputs)
FROM {source}
LEFT JOIN (
    SELECT execution_id AS id, d, json_group_object(name, value) AS metrics FROM run_metrics GROUP BY id, d
) USING (id, d)
LEFT JOIN (SELECT execution_id AS id, attempt AS attempts, outputs FROM attempt_reports) USING (id, attempts)
