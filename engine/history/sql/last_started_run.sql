-- The last run that started the $work of $job: its deciding $run, or a later repeat that was cancelled.
SELECT id FROM executions
WHERE job_id = $job AND raft_index >= $since AND started_at IS NOT NULL
    AND (id = $run OR (work_key = $work AND trigger <> 'manual'))
ORDER BY raft_index DESC
LIMIT 1
