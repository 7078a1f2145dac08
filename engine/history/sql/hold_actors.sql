-- Those of $actors that the history knows, each with everything that they acted on.
SELECT actor, target
FROM (
    SELECT actor, target FROM audit
    UNION ALL
    SELECT changed_by, job_id FROM job_versions
    UNION ALL
    SELECT if(kind = 'key', 'key:' || name, name), '' FROM resource_versions
    WHERE kind IN ('user', 'key')
)
WHERE actor IN (SELECT unnest($actors::VARCHAR[]))
GROUP BY ALL
