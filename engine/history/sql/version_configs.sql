-- The documents of the versions that the equally long lists $jobs and $versions name, oldest first.
SELECT job_id, version, config
FROM job_versions
SEMI JOIN (SELECT unnest($jobs::VARCHAR[]) AS job_id, unnest($versions::INTEGER[]) AS version) USING (job_id, version)
WHERE change IN ('created', 'updated')
ORDER BY job_id, version
