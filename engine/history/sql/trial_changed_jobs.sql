-- The jobs of a namespace that were created, edited, enabled or disabled since $since.
SELECT DISTINCT job_id
FROM job_versions
WHERE namespace = $namespace AND recorded_at >= make_timestamp($since)
