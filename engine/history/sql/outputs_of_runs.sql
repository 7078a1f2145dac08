-- The outputs of the last attempts of the runs $ids.
SELECT execution_id, arg_max_null(outputs, attempt)
FROM attempt_reports
WHERE execution_id IN (SELECT unnest($ids::VARCHAR[]))
GROUP BY execution_id
