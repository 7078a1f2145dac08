CREATE TABLE run_files (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    execution_id VARCHAR,
    job_id VARCHAR,
    namespace VARCHAR,
    attempt INTEGER,
    name VARCHAR,
    size_bytes BIGINT,
    digest VARCHAR,
    problem VARCHAR,
    row_count BIGINT,
    columns JSON,
    csv_layout JSON,
    table_problem VARCHAR
);

CREATE TABLE version_origins (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    job_id VARCHAR,
    namespace VARCHAR,
    version INTEGER,
    kind VARCHAR,
    batch VARCHAR,
    origin JSON
);
