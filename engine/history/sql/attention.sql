-- The problems of each job's runs in a window: failures, and for $most jobs each, unknown results and late starts.
-- The state decides whether a job still fails. Deleted jobs are left out.
SELECT
    job_id,
    arg_max(job_name, completed_at),
    arg_max(namespace, completed_at),
    CASE WHEN is_success THEN 'late' WHEN status = 'unknown' THEN 'unknown' ELSE 'failing' END AS problem,
    CASE problem
        WHEN 'failing' THEN arg_max(if(error = '', reason, error), completed_at)
        WHEN 'unknown' THEN arg_max(if(reason = '', error, reason), completed_at)
        ELSE printf('started up to %.1f s late', max(lateness_ms) / 1000)
    END,
    count(*) AS runs,
    epoch_us(max(completed_at)) AS last_us
FROM {all_runs}
WHERE completed_at >= make_timestamp($since) AND completed_at <= make_timestamp($until)
    AND (is_failure OR (is_success AND lateness_ms > $late_ms))
    AND job_id NOT IN (
        SELECT job_id FROM job_versions WHERE change IN ('created', 'deleted')
        GROUP BY job_id HAVING arg_max(change, raft_index) = 'deleted'
    )
GROUP BY job_id, problem
QUALIFY problem = 'failing' OR row_number() OVER (PARTITION BY problem ORDER BY runs DESC, last_us DESC, job_id) <= $most
ORDER BY last_us DESC, job_id
