-- The fire times of a job's successful runs, in the order in which they ended, each with its index in a fan-out or null.
-- Marking work as done or as wrong records a success without an attempt, which replaces no value.
SELECT id, epoch_us(scheduled_time), item
FROM {all_runs} LEFT JOIN {step_items} ON step_run = if(trigger = 'replay', work_key, id)
WHERE job_id = $job_id AND is_success AND attempts > 0 AND id NOT IN (SELECT execution_id FROM injections)
    AND ($ended_since::BIGINT IS NULL OR completed_at >= make_timestamp($ended_since))
ORDER BY completed_at, raft_index
