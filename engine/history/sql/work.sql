-- One row for each piece of work in `chosen`, a selection from executions: that of the last run that decided it.
-- A long range of skipped fire times is one row, whose `fires` leaves out those that were repeated.
WITH ends AS NOT MATERIALIZED (
    SELECT
        raft_index, raft_pos, id, job_id, job_name, namespace, trigger, status, reason, error, cause_line, method,
        status_code, attempts, node_id, started_at, completed_at, scheduled_time, scheduled_until, fire_times,
        coalesce(fires, 1) AS fires, work_key, decides_work, {outcome} AS outcome, {reason} AS reason_code,
        trigger IN ('replay', 'backfill') AS is_repeated
    FROM chosen WHERE NOT contains(job_id, '.') AND fires IS DISTINCT FROM 0
),
repeats AS MATERIALIZED (
    SELECT
        ends.*, coalesce(work_key, released_key) AS work,
        CASE WHEN contains(work, '/') OR trigger = 'workflow' THEN 'step'
            WHEN contains(work, '@') THEN 'fire_time'
            WHEN outcome <> 'succeeded' AND stand_ins.id IS NOT NULL THEN 'stand_in' ELSE 'request' END AS kind,
        if(kind = 'fire_time', make_timestamp(try_cast(split_part(work, '@', 2) AS BIGINT)), scheduled_time) AS due_at,
        coalesce(make_timestamp((fire_times ->> '$[0][1]')::BIGINT), due_at) AS fire_time,
        max(completed_at) FILTER (trigger <> 'replay') OVER same_work AS lost_at
    FROM ends LEFT JOIN {released_repeats} USING (raft_index, raft_pos)
    LEFT JOIN (SELECT id FROM chosen WHERE trigger = 'manual' AND work_key IS NOT NULL) AS stand_ins ON stand_ins.id = work_key
    WHERE (is_repeated OR trigger = 'workflow') AND coalesce(decides_work, released_decides)
    WINDOW same_work AS (PARTITION BY job_id, work)
    QUALIFY row_number() OVER (same_work ORDER BY raft_index DESC, raft_pos DESC) = 1
),
-- After a calendar edit, a backfill may have done the work of an original time at another time.
repeated_fires AS MATERIALIZED (
    FROM repeats WHERE kind = 'fire_time'
    QUALIFY row_number() OVER (PARTITION BY job_id, fire_time ORDER BY raft_index DESC, raft_pos DESC) = 1
),
fires AS (
    SELECT *, scheduled_time AS due_at, scheduled_time AS fire_time
    FROM ends WHERE trigger = 'schedule' AND fire_times IS NULL AND fires = 1
    UNION ALL
    SELECT * EXCLUDE (times) REPLACE (1 AS fires), make_timestamp(times[1]), make_timestamp(times[2])
    FROM (SELECT *, unnest(fire_times::JSON::BIGINT[][]) AS times FROM ends WHERE trigger = 'schedule' AND fire_times IS NOT NULL)
),
ranges AS (
    SELECT * REPLACE (fires - (
        SELECT count(*) FROM repeated_fires AS repeated
        WHERE repeated.job_id = ends.job_id AND repeated.due_at BETWEEN ends.scheduled_time AND ends.scheduled_until
    )::INTEGER AS fires)
    FROM ends WHERE trigger = 'schedule' AND fire_times IS NULL AND fires > 1
)
SELECT *, job_id || '@' || epoch_us(due_at) AS work, 'fire_time' AS kind
FROM fires ANTI JOIN repeated_fires AS same_time USING (job_id, due_at) ANTI JOIN repeated_fires USING (job_id, fire_time)
UNION ALL BY NAME
SELECT
    *, concat(job_id, '@', epoch_us(scheduled_time), '..', epoch_us(scheduled_until)) AS work, 'fire_time' AS kind,
    scheduled_time AS due_at, scheduled_time AS fire_time, scheduled_until AS last_fire_time
FROM ranges WHERE fires > 0
UNION ALL BY NAME
-- A manual run that failed to make up for a lost fire time leaves no more to do than that fire time.
SELECT
    *, id AS work, if(work_key IS NULL OR outcome = 'succeeded', 'request', 'stand_in') AS kind,
    scheduled_time AS due_at, scheduled_time AS fire_time
FROM ends WHERE trigger IN ('manual', 'event') AND id NOT IN (SELECT work FROM repeats)
UNION ALL BY NAME
FROM repeated_fires
UNION ALL BY NAME
FROM repeats WHERE kind <> 'fire_time'
