-- The latest $most versions whose origin is one of $kinds, newest first. $batch and $jobs narrow them unless they are null.
-- A version without a stored origin is returned if its comment matches $former.
SELECT job.job_id, job_name, job.namespace, job.version, epoch_us(job.recorded_at), changed_by, comment, origin
FROM job_versions AS job
LEFT JOIN version_origins USING (raft_index, raft_pos)
WHERE change = 'updated' AND ($jobs::VARCHAR[] IS NULL OR job.job_id IN (SELECT unnest($jobs::VARCHAR[])))
    AND CASE
        WHEN origin IS NULL THEN regexp_full_match(comment, $former::VARCHAR, 's') AND contains(comment, coalesce($batch::VARCHAR, ''))
        ELSE list_contains($kinds::VARCHAR[], kind) AND ($batch IS NULL OR batch = $batch::VARCHAR)
    END
ORDER BY raft_index DESC, raft_pos DESC
LIMIT $most
