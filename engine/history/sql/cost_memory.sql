-- Each job's number of runs with measured memory, and their peak in MiB, from $since to $cut and from $cut to
-- $until.
SELECT job_id,
    count(*) FILTER (completed_at < make_timestamp($cut)),
    coalesce(max(used) FILTER (completed_at < make_timestamp($cut)), 0),
    count(*) FILTER (completed_at >= make_timestamp($cut)),
    coalesce(max(used) FILTER (completed_at >= make_timestamp($cut)), 0)
FROM (
    SELECT job_id, completed_at,
        list_max(json_extract(trace, '$[*][2].memory')::INTEGER[]) AS used
    FROM attempts
    WHERE list_contains($jobs, job_id)
        AND completed_at >= make_timestamp($since) AND completed_at < make_timestamp($until)
)
WHERE used > 0
GROUP BY job_id
