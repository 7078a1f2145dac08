-- The view `work`. A step is part of its workflow's work, so it has no row.
WITH chosen AS NOT MATERIALIZED (FROM executions)
SELECT
    * REPLACE (due_at AS scheduled_time), namespace || '/' || job_name AS job, id AS execution_id
FROM {work} WHERE kind IN ('fire_time', 'request')
