-- Versions of resources other than jobs, and incidents with their notifications and responses.

CREATE TABLE resource_versions (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    kind VARCHAR,
    namespace VARCHAR,
    name VARCHAR,
    version INTEGER,
    change VARCHAR,
    changed_by VARCHAR,
    comment VARCHAR,
    fields JSON,
    config JSON
);

CREATE TABLE incidents (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    id VARCHAR,
    kind VARCHAR,
    change VARCHAR,
    happened_at TIMESTAMP,
    title VARCHAR,
    cause VARCHAR,
    namespace VARCHAR,
    jobs JSON,
    jobs_total INTEGER,
    execution_id VARCHAR,
    channel VARCHAR,
    message VARCHAR,
    attempts INTEGER,
    error VARCHAR,
    changed_by VARCHAR,
    note VARCHAR
);
