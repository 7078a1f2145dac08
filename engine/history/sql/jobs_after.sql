-- Jobs with scheduled, event or workflow runs that ended in log entries after $after, with the newest such entry.
SELECT job_id, max(raft_index)
FROM executions
WHERE raft_index > $after AND trigger IN ('schedule', 'event', 'workflow')
GROUP BY job_id
