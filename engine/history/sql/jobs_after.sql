-- Jobs with runs, other than manual ones, that ended in log entries after $after, with the newest such entry.
SELECT job_id, max(raft_index)
FROM executions
WHERE raft_index > $after AND trigger <> 'manual'
GROUP BY job_id
