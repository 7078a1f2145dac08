-- What a run did. `database.py` fills in the causes of the failures that are already stored.
ALTER TABLE executions ADD COLUMN failure_cause VARCHAR;
ALTER TABLE executions ADD COLUMN cause_line VARCHAR;
ALTER TABLE executions ADD COLUMN cpu_ms DOUBLE;
ALTER TABLE executions ADD COLUMN peak_memory_bytes BIGINT;
ALTER TABLE executions ADD COLUMN warnings JSON;
ALTER TABLE executions ADD COLUMN run_outcome VARCHAR;
ALTER TABLE executions ADD COLUMN reason_code VARCHAR;
ALTER TABLE executions ADD COLUMN work_key VARCHAR;
ALTER TABLE executions ADD COLUMN decides_work BOOLEAN;
ALTER TABLE executions ADD COLUMN fire_times JSON;
ALTER TABLE findings ADD COLUMN metric VARCHAR;

CREATE TABLE attempt_reports (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    execution_id VARCHAR,
    job_id VARCHAR,
    namespace VARCHAR,
    attempt INTEGER,
    log_bytes BIGINT,
    log_missing_bytes BIGINT,
    cause_line_number BIGINT,
    outputs JSON
);

CREATE TABLE run_metrics (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    execution_id VARCHAR,
    job_id VARCHAR,
    job_name VARCHAR,
    namespace VARCHAR,
    status VARCHAR,
    scheduled_time TIMESTAMP,
    name VARCHAR,
    value DOUBLE
);

-- Exported runs and anomalies lack the new columns, so they are exported again.
INSERT INTO derived VALUES ('renew executions', 0), ('renew findings', 0);
