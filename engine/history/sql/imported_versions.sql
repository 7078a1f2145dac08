-- The versions of $jobs that record an import, oldest first: the first version, those whose comment begins
-- with $prefix, and the predecessor of each.
SELECT job_id, config, starts_with(comment, $prefix)
FROM (
    SELECT *, lead(comment, 1, '') OVER (PARTITION BY job_id ORDER BY version) AS following
    FROM job_versions
    WHERE list_contains($jobs, job_id) AND change IN ('created', 'updated')
)
WHERE version = 1 OR starts_with(comment, $prefix) OR starts_with(following, $prefix)
ORDER BY job_id, version
