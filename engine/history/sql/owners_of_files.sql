-- The jobs of the runs that have left files, and the workflows of which those runs are steps, at any depth.
-- Unless $digests is null, only the files with one of its comma-separated hashes count.
WITH RECURSIVE owners(run) AS (
    SELECT execution_id FROM run_files
    WHERE digest IS NOT NULL AND ($digests::VARCHAR IS NULL OR digest IN (SELECT unnest(string_split($digests::VARCHAR, ','))))
    UNION
    SELECT run_id FROM workflow_steps JOIN owners ON execution_id = run
)
SELECT DISTINCT split_part(job_id, '.', 1) FROM executions WHERE id IN (FROM owners)
