-- The last name and namespace of a job, which may have been deleted.
SELECT job_name, namespace FROM job_versions WHERE job_id = $job ORDER BY raft_index DESC LIMIT 1
