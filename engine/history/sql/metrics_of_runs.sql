-- The metrics of the runs $ids.
SELECT execution_id, name, value FROM run_metrics WHERE execution_id IN (SELECT unnest($ids::VARCHAR[]))
