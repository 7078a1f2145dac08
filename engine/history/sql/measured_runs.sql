-- The fire times of a job's successful runs, in the order in which they ended, each with its index in a fan-out or null.
-- Marking work as done or as wrong records a success without an attempt, which replaces no value. Neither do the steps of
-- a workflow that was run by hand with other inputs.
SELECT id, epoch_us(scheduled_time), item
FROM {all_runs} LEFT JOIN {step_items} ON step_run = if(trigger = 'replay', work_key, id)
WHERE job_id = $job_id AND is_success AND attempts > 0 AND id NOT IN (SELECT execution_id FROM injections)
    AND ($ended_since::BIGINT IS NULL OR completed_at >= make_timestamp($ended_since))
    AND id NOT IN (
        SELECT execution_id FROM workflow_steps WHERE run_id IN (
            SELECT execution_id FROM run_contexts
            WHERE job_id = split_part($job_id, '.', 1) AND (data ->> 'deviation') = 'inputs'
        )
    )
ORDER BY completed_at, raft_index
