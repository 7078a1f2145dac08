-- The audit records that tie $actors to a job, and that may mention the person $name.
SELECT target, detail::VARCHAR, changes::VARCHAR
FROM audit
WHERE actor IN (SELECT unnest($actors::VARCHAR[])) AND regexp_matches(target, '^(job[_:]|exe_|rdr_)')
    AND contains(detail::VARCHAR || changes::VARCHAR, $name)
