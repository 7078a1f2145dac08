-- The files of the last attempts of the runs $ids.
SELECT execution_id, f.namespace, attempt, name, size_bytes, coalesce(digest, ''), coalesce(problem, '')
FROM run_files AS f JOIN executions ON id = execution_id AND attempt = attempts
WHERE execution_id IN (SELECT unnest($ids::VARCHAR[]))
