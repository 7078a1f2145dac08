-- The jobs whose latest change is a deletion, newest first. Each row has the number of all rows.
SELECT job_id, namespace, job_name, version, coalesce((config ->> 'enabled') = 'true', false),
    epoch_us(recorded_at), changed_by, count(*) OVER ()
FROM (
    SELECT * FROM job_versions
    WHERE job_id IN (SELECT job_id FROM job_versions WHERE change = 'deleted')
        AND ($job_id IS NULL OR job_id = $job_id)
    QUALIFY row_number() OVER (PARTITION BY job_id ORDER BY raft_index DESC, raft_pos DESC) = 1
)
WHERE change = 'deleted'
    AND ($namespace IS NULL OR namespace = $namespace)
    AND contains(lower(job_name), lower($text))
ORDER BY raft_index DESC, raft_pos DESC
LIMIT $most
