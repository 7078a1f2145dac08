-- The request and time zone of each given job version. Keys have the form job_id/version.
SELECT job_id, version, config->'webhook', config->>'timezone', config->'dispatch'
FROM job_versions
WHERE change IN ('created', 'updated')
    AND job_id IN (SELECT unnest($job_ids)) AND (job_id || '/' || version) IN (SELECT unnest($keys))
