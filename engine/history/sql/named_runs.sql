-- The runs with the present name of their job, or its last one if it was deleted. Imported jobs and inline
-- steps have no versions, so their runs keep their own names.
SELECT * REPLACE (
    coalesce(present_namespace, namespace) AS namespace,
    coalesce(present_name, job_name) AS job_name,
    coalesce(present_job, job) AS job
)
FROM {source} LEFT JOIN (
    SELECT job_id, arg_max(namespace, (raft_index, raft_pos)) AS present_namespace,
        arg_max(job_name, (raft_index, raft_pos)) AS present_name,
        present_namespace || '/' || present_name AS present_job
    FROM job_versions GROUP BY job_id
) USING (job_id)
