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

-- The attempts and runs that chaos experiments affected.
CREATE TABLE injections (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    execution_id VARCHAR,
    job_id VARCHAR,
    namespace VARCHAR,
    scheduled_time TIMESTAMP,
    attempt INTEGER,
    experiment VARCHAR,
    effect VARCHAR
);
