-- The first and last fire time, in microseconds, of the runs that `derived_week_profiles` would sum.
SELECT epoch_us(min(scheduled_time)), epoch_us(max(scheduled_time))
FROM {all_runs}
WHERE raft_index > $after AND raft_index <= $upto
    AND trigger IN ('schedule', 'event', 'workflow') AND is_run
    AND ($job_id IS NULL OR job_id = $job_id)
