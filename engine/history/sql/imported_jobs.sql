-- The jobs of imported runs, with the import's label, most recently imported first. They are selected by an
-- ID in $jobs, or by $name as namespace/name.
SELECT job_id, namespace, job_name, substr(node_id, 8) AS label
FROM executions
WHERE node_id LIKE 'import:%'
    AND (list_contains($jobs, job_id) OR namespace || '/' || job_name = $name)
GROUP BY job_id, namespace, job_name, label
ORDER BY max(raft_index) DESC
