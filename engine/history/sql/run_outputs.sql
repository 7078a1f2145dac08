-- The outputs of the last attempts of the runs $ids.
SELECT id, outputs FROM executions JOIN attempt_reports ON execution_id = id AND attempt = attempts
WHERE id IN (SELECT unnest($ids::VARCHAR[]))
