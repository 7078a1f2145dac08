-- Subscription events that no other table records, and events whose delivery was abandoned.

CREATE TABLE journal (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    namespace VARCHAR,
    type VARCHAR,
    job_id VARCHAR,
    event JSON
);

CREATE TABLE undelivered (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    subscription VARCHAR,
    namespace VARCHAR,
    event_id VARCHAR,
    source VARCHAR,
    type VARCHAR,
    attempts INTEGER,
    status_code INTEGER,
    error VARCHAR,
    event JSON
);
