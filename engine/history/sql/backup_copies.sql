-- The latest verified and the latest unverified copy that a job or its steps reported, newest first.
SELECT
    (outputs ->> 'backup_verified') = 'true' AS is_verified,
    unnest(arg_max(
        {'run': execution_id, 'attempt': attempt, 'outputs': outputs}, (raft_index, raft_pos)
    )),
    epoch_us(max(recorded_at))
FROM attempt_reports
WHERE job_id >= $job_id AND job_id < $job_id || '/' -- a step's ID continues with a dot
    AND contains(outputs, '"backup_verified":')
GROUP BY is_verified
ORDER BY max((raft_index, raft_pos)) DESC
