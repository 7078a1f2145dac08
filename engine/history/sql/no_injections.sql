-- A placeholder for the exported table until an experiment has affected a run.
CREATE VIEW injections AS
SELECT
    NULL::VARCHAR AS execution_id, NULL::VARCHAR AS job_id, NULL::TIMESTAMP AS scheduled_time,
    NULL::INTEGER AS attempt, NULL::VARCHAR AS effect
WHERE false
