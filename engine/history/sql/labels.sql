-- What experiments did to these executions (attempt is null) and to their attempts.
SELECT execution_id, attempt, experiment, effect
FROM injections
WHERE execution_id IN (SELECT unnest($ids))
