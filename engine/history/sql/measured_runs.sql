-- The fire times of a job's successful runs, in the order in which they ended, each with the entry of its fan-out or ''.
-- Marking work as done or as wrong records a success without an attempt, which replaces no value.
SELECT id, epoch_us(scheduled_time), if(contains(work_key, '/'), work_key[strpos(work_key, '/'):], '')
FROM {all_runs}
WHERE job_id = $job_id AND is_success AND attempts > 0 AND id NOT IN (SELECT execution_id FROM injections)
    AND ($ended_since::BIGINT IS NULL OR completed_at >= make_timestamp($ended_since))
ORDER BY completed_at, raft_index
