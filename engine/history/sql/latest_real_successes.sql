-- For each of the fire times $times of $job: its latest run that succeeded, unless that was then marked as wrong.
SELECT epoch_us(scheduled_time), arg_max((id, raft_index), raft_index)
FROM executions
WHERE job_id = $job AND epoch_us(scheduled_time) IN (SELECT unnest($times::BIGINT[]))
    AND if(reason_code IN ('marked_done', 'marked_wrong'), reason_code = 'marked_wrong', {outcome} = 'succeeded')
GROUP BY scheduled_time
HAVING arg_max(reason_code IS DISTINCT FROM 'marked_wrong', raft_index)
