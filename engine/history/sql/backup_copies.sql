-- The latest reports of a job or its steps, newest first: of a verified copy, of an unverified
-- copy, and of the last verified copy that still exists.
WITH reports AS (
    SELECT *, unnest([
        CASE WHEN (outputs ->> 'backup_verified') = 'true' THEN 'verified'
            WHEN (outputs ->> 'backup_verified') IS NOT NULL THEN 'unverified' END,
        CASE WHEN (outputs ->> 'backup_last_copy') IS NOT NULL THEN 'existing' END
    ]) AS subject
    FROM attempt_reports
    WHERE job_id >= $job_id AND job_id < $job_id || '/' -- a step's ID continues with a dot
        AND contains(outputs, '"backup_')
)
SELECT
    subject,
    unnest(arg_max(
        {'run': execution_id, 'attempt': attempt, 'outputs': outputs}, (raft_index, raft_pos)
    )),
    epoch_us(max(recorded_at))
FROM reports
WHERE subject IS NOT NULL
GROUP BY subject
ORDER BY max((raft_index, raft_pos)) DESC, subject
