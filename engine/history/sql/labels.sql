-- The faults that chaos experiments injected into these runs (attempt is null) and their attempts.
SELECT execution_id, attempt, experiment, effect
FROM injections
WHERE execution_id IN (SELECT unnest($ids))
