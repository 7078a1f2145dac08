-- The newest bars of the busiest jobs in a window, with a limit per job. The busiest jobs are found by ID
-- first, so that the other columns are read for few rows.
WITH busiest AS MATERIALIZED (
    SELECT job_id, count(*) AS runs
    FROM executions
    WHERE completed_at >= make_timestamp($since) AND completed_at <= make_timestamp($until)
        AND started_at IS NOT NULL
    GROUP BY job_id
    ORDER BY runs DESC, job_id
    LIMIT $jobs
)
SELECT id, job_id, job_name, namespace, status, epoch_us(started_at), epoch_us(completed_at)
FROM executions JOIN busiest USING (job_id)
WHERE completed_at >= make_timestamp($since) AND completed_at <= make_timestamp($until)
    AND started_at IS NOT NULL
QUALIFY row_number() OVER (PARTITION BY job_id
    ORDER BY completed_at DESC, raft_index DESC, raft_pos DESC)
    <= $bars // (SELECT greatest(count(*), 1) FROM busiest)
ORDER BY runs DESC, job_id, started_at
