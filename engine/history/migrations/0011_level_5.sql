-- The contexts of finished runs. A repeat of a run copies its context from here.
CREATE TABLE run_contexts (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    execution_id VARCHAR,
    job_id VARCHAR,
    namespace VARCHAR,
    work VARCHAR,
    cause VARCHAR,
    initiator VARCHAR,
    requested_by VARCHAR,
    first_run VARCHAR,
    data JSON
);

CREATE TABLE run_context_parts (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    execution_id VARCHAR,
    job_id VARCHAR,
    namespace VARCHAR,
    text VARCHAR
);

-- These aggregates now follow the view of runs, so they are computed again.
DELETE FROM load_quarters;
DELETE FROM load_hours;
DELETE FROM week_profiles;
DELETE FROM derived WHERE name LIKE 'load%' OR name LIKE 'week_profiles%';
