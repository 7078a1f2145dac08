-- The log position of the latest failed run of each of $jobs since $since, or of the latest missed one if
-- the job is in $missed. Injected failures are left out.
SELECT job_id, arg_max([raft_index, raft_pos], completed_at)
FROM {all_runs}
WHERE NOT is_success AND list_contains($jobs, job_id)
    AND outcome = if(list_contains($missed::VARCHAR[], job_id), 'missed', 'failed')
    AND completed_at >= make_timestamp($since)
    AND id NOT IN (SELECT execution_id FROM injections WHERE effect = 'failure' AND attempt IS NULL)
GROUP BY job_id
