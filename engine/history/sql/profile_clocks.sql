-- The time zones of the versions of jobs that ran in log entries ($after, $upto]. Rows are selected by
-- number, because a condition on the documents would load those of all jobs and keep them in memory.
CREATE OR REPLACE TEMP TABLE clocks AS
SELECT job_id, version AS job_version, any_value(config->>'timezone') AS zone
FROM job_versions
WHERE rowid IN (
    SELECT rowid
    FROM job_versions
    WHERE change IN ('created', 'updated') AND ($job_id IS NULL OR job_id = $job_id)
        AND job_id IN (
            SELECT job_id FROM {all_runs}
            WHERE raft_index > $after AND raft_index <= $upto
                AND trigger IN ('schedule', 'event', 'workflow') AND is_run
        )
)
GROUP BY ALL
