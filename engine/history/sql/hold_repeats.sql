-- The repeats of runs for which no context records who requested them.
SELECT id, replay_of, job_id FROM executions
WHERE replay_of <> '' AND id NOT IN (SELECT execution_id FROM run_contexts)
