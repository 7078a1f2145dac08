-- The latest edits of $jobs and $resources in ($since, $until]. A job has its documents before and after the edit.
SELECT epoch_us(recorded_at) AS at_us, 'job', job_name, changed_by, NULL, lag(config) OVER versions, config
FROM job_versions WHERE job_id IN (SELECT unnest($jobs::VARCHAR[]))
WINDOW versions AS (PARTITION BY job_id ORDER BY raft_index, raft_pos)
QUALIFY change = 'updated' AND at_us > $since AND at_us <= $until
UNION ALL
SELECT epoch_us(recorded_at) AS at_us, kind, name, changed_by, fields, NULL, NULL
FROM resource_versions
WHERE concat_ws('/', kind, namespace, name) IN (SELECT unnest($resources::VARCHAR[]))
    AND change = 'updated' AND at_us > $since AND at_us <= $until
ORDER BY at_us DESC
LIMIT 5
