-- The run $run, the other runs of its work $work, and the runs of their `job` steps, in log order. Only a
-- successful repeat comes with its response.
SELECT
    id, coalesce(work, $work::VARCHAR), trigger, status, started_at IS NOT NULL,
    if(trigger = 'replay' AND status = 'success', response, '') AS output,
    strlen(output) >= 65536 OR regexp_matches(output, '\n\[ *\d+ characters left out\]\n')
FROM executions LEFT JOIN (
    SELECT execution_id AS id, work FROM run_contexts WHERE starts_with(work || '/', $work || '/')
) USING (id)
WHERE scheduled_time = make_timestamp($fire) AND (work IS NOT NULL OR id = $run)
ORDER BY raft_index, raft_pos
