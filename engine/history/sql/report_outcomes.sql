-- The successes, and the runs that failed or were missed: one row for each day, oldest first, and one for
-- each job. The other of these two columns is NULL.
SELECT
    strftime(wall, '%Y-%m-%d') AS day,
    job,
    count(*) FILTER (outcome = 'succeeded') AS success,
    coalesce(sum(fires) FILTER (outcome IN ('failed', 'missed')), 0)::BIGINT AS lost
FROM runs
WHERE current
GROUP BY GROUPING SETS ((day), (job))
ORDER BY day, job
