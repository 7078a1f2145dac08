-- For each of the runs $ids: the hash of the code with which it ran, or '' if it had none.
SELECT id, coalesce(config ->> '$.code.digest', '')
FROM executions AS run JOIN job_versions AS version ON version.job_id = run.job_id AND version.version = job_version
WHERE id IN (SELECT unnest($ids::VARCHAR[]))
