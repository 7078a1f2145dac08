-- Workflow steps: the run that each belongs to, and the outcomes of steps that are not job runs.
CREATE TABLE workflow_steps (
    raft_index BIGINT,
    raft_pos INTEGER,
    recorded_at TIMESTAMP,
    run_id VARCHAR,
    namespace VARCHAR,
    step VARCHAR,
    item INTEGER,
    execution_id VARCHAR,
    status VARCHAR,
    started_at TIMESTAMP,
    completed_at TIMESTAMP,
    output VARCHAR,
    error VARCHAR,
    changed_by VARCHAR
);
