-- The audit records that tie $actors to a job, and that may mention the person $name.
SELECT target, detail::VARCHAR, changes::VARCHAR
FROM audit
WHERE actor IN (SELECT unnest($actors::VARCHAR[])) AND starts_with(target, 'job_')
    AND contains(detail::VARCHAR || changes::VARCHAR, $name)
