-- Those of $actors that the history knows, each with everything that they acted on.
SELECT actor, target
FROM (
    SELECT actor, regexp_replace(target, '^job:', '') AS target FROM audit -- the scope of a pause
    UNION ALL
    SELECT actor, job_id FROM audit JOIN executions ON executions.id = audit.target
    UNION ALL
    SELECT unnest([initiator, requested_by] || (data ->> '$.sent_by[*]')), job_id FROM run_contexts
    UNION ALL
    SELECT changed_by, job_id FROM job_versions
    UNION ALL
    SELECT if(kind = 'key', 'key:' || name, name), '' FROM resource_versions
    WHERE kind IN ('user', 'key')
)
WHERE actor IN (SELECT unnest($actors::VARCHAR[]))
GROUP BY ALL
