-- The work of the repeats and steps whose rows have no work key, and whether each decided its outcome.
-- A replay from before run contexts did the work of the run that it replays, unless it was a rerun of a workflow.
-- Any other run without a context did the work of its later repeats.
WITH RECURSIVE untyped AS MATERIALIZED (
    SELECT id, replay_of FROM chosen WHERE run_outcome IS NULL AND trigger IN ('replay', 'backfill', 'workflow')
),
resumes AS (SELECT run_id FROM workflow_records WHERE step = '' AND json_exists(data, '$.scheduled_us')),
recorded AS MATERIALIZED (
    SELECT
        run.raft_index, run.raft_pos, id, run.job_id, trigger, status, scheduled_time, {outcome} AS outcome,
        if(starts_with(url, 'workflow:') AND id NOT IN (FROM resumes), '', replay_of) AS replay_of,
        coalesce(work, (SELECT any_value(work) FROM run_contexts WHERE first_run = run.id)) AS work
    FROM (FROM executions WHERE id IN (SELECT unnest([id, replay_of]) FROM untyped)) AS run
    LEFT JOIN run_contexts ON execution_id = id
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
SELECT
    raft_index, raft_pos, work AS released_key,
    -- Only a failed backfill overrides a success.
    status NOT IN ('skipped', 'cancelled') AND (
        status = 'success' OR last_value(
            if(status = 'success' OR (trigger = 'backfill' AND outcome = 'failed'), status, NULL) IGNORE NULLS
        ) OVER (PARTITION BY work ORDER BY raft_index, raft_pos) IS DISTINCT FROM 'success'
    ) AS released_decides
FROM linked
