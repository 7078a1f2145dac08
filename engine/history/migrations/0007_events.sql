-- The events that triggers accepted or ignored.

CREATE TABLE events (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    trigger VARCHAR,
    namespace VARCHAR,
    job_id VARCHAR,
    job_name VARCHAR,
    event_id VARCHAR,
    source VARCHAR,
    type VARCHAR,
    key VARCHAR,
    mark BIGINT,
    execution_id VARCHAR,
    reason VARCHAR,
    event JSON
);
