-- The job versions that ran in [$since, $until), with every attribute that a price can depend on. A workflow
-- among $jobs includes its steps.
WITH ran AS (
    SELECT job_id, job_version, any_value(job_name) AS job_name, any_value(namespace) AS namespace,
        any_value(tags) AS tags, any_value(url) AS url, any_value(method) AS method,
        count(*) AS runs
    FROM {all_runs}
    WHERE completed_at >= make_timestamp($since) AND completed_at < make_timestamp($until)
        AND attempts > 0 AND is_run
        AND ($jobs IS NULL OR list_has_any($jobs::VARCHAR[], [job_id, split_part(job_id, '.', 1)]))
    GROUP BY job_id, job_version
),
said AS (
    SELECT job_id, version, any_value(config->'dispatch') AS dispatch
    FROM job_versions
    WHERE change IN ('created', 'updated') AND job_id IN (SELECT job_id FROM ran)
    GROUP BY job_id, version
),
-- Imported runs have no method, which is what identifies the other runs of a workflow.
workflows AS (
    SELECT job_id FROM said GROUP BY job_id
    HAVING arg_max(coalesce(dispatch->>'type', ''), version) = 'workflow'
)
SELECT ran.job_id, ran.job_version, job_name, namespace, tags, url,
    CASE WHEN ran.job_version = 0 AND ran.job_id IN (FROM workflows) THEN 'STEPS' ELSE method END,
    runs, dispatch
FROM ran LEFT JOIN said ON said.job_id = ran.job_id AND said.version = ran.job_version
ORDER BY ran.job_id, ran.job_version
