-- What workflow runs started with. Resuming a run reads it.
CREATE TABLE workflow_records (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    run_id VARCHAR,
    namespace VARCHAR,
    step VARCHAR,
    data JSON
);
