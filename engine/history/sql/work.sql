-- Continues a recursive WITH clause that has selected `chosen` from executions. `linked` adds the work that
-- each run did. A replay from before run contexts did the work of the run that it replays, unless it
-- was a rerun of a workflow. Any other run without a context did the work of its later repeats.
resumes AS (SELECT run_id FROM workflow_records WHERE step = '' AND json_exists(data, '$.scheduled_us')),
recorded AS MATERIALIZED (
    SELECT
        chosen.raft_index, chosen.raft_pos, id, chosen.job_id, chosen.namespace, trigger, status, reason, error, cause_line,
        status_code, attempts, scheduled_time, scheduled_until, completed_at,
        if(starts_with(url, 'workflow:') AND id NOT IN (FROM resumes), '', replay_of) AS replay_of,
        coalesce(work, (SELECT any_value(work) FROM run_contexts WHERE first_run = chosen.id)) AS work
    FROM chosen LEFT JOIN run_contexts ON execution_id = id
),
linked AS (
    SELECT * REPLACE (
        coalesce(work, if(trigger IN ('schedule', 'backfill'), job_id || '@' || epoch_us(scheduled_time), id))
        AS work
    )
    FROM recorded WHERE work IS NOT NULL OR replay_of NOT IN (SELECT id FROM recorded)
    UNION ALL
    SELECT recorded.* REPLACE (linked.work AS work)
    FROM recorded JOIN linked ON recorded.replay_of = linked.id WHERE recorded.work IS NULL
)
