-- The user who last enabled or disabled a job.
SELECT actor
FROM audit
WHERE target = $job_id AND action IN ('enable_job', 'disable_job') AND outcome = 'accepted'
ORDER BY raft_index DESC
LIMIT 1
