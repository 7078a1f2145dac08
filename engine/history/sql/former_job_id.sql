-- The job that had a name last. Imported jobs and inline steps have runs, but no versions.
SELECT job_id FROM (
    SELECT job_id, raft_index FROM job_versions WHERE namespace = $namespace AND job_name = $name
    UNION ALL
    SELECT job_id, 0 FROM executions WHERE namespace = $namespace AND job_name = $name
)
ORDER BY raft_index DESC, job_id
LIMIT 1
