-- Every name that a job or step has had. Only their runs name steps and imported jobs.
SELECT job_id, namespace, job_name FROM job_versions
UNION
SELECT job_id, namespace, job_name FROM executions
