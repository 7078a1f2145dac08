-- For each job, the runs that ended in [$since, $until): how many there were, how many of them were
-- imported or started by a workflow, and their mean duration.
SELECT job_id, count(*), count(*) FILTER (job_version = 0),
    count(*) FILTER (job_version > 0 AND trigger = 'workflow'), coalesce(avg(duration_ms), 0)
FROM {all_runs}
WHERE completed_at >= make_timestamp($since) AND completed_at < make_timestamp($until)
    AND attempts > 0 AND is_run
GROUP BY job_id
