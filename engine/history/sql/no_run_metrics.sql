-- A placeholder for the exported table until a run has reported a metric.
CREATE OR REPLACE VIEW run_metrics AS
SELECT
    NULL::BIGINT AS raft_index, NULL::VARCHAR AS execution_id, NULL::VARCHAR AS job_id,
    NULL::TIMESTAMP AS scheduled_time, NULL::VARCHAR AS name, NULL::DOUBLE AS value
WHERE false
