-- The last run that started the $work of $job: its deciding $run, or a later repeat that was cancelled.
SELECT id FROM executions
WHERE job_id = $job AND completed_at >= make_timestamp($since) AND (id = $run OR work_key = $work) AND started_at IS NOT NULL
ORDER BY raft_index DESC
LIMIT 1
