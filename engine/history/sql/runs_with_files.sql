-- Those of the runs $ids whose last attempt has left files for people.
SELECT DISTINCT id FROM run_files JOIN executions ON id = execution_id AND attempt = attempts
WHERE execution_id IN (SELECT unnest($ids::VARCHAR[])) AND NOT starts_with(name, '.chronos/')
