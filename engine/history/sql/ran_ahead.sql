-- For each job, the skips that entry $index undid, and the ranges of fire times that ran after both $at and
-- the first of those skips. Each skip starts a new part, with its first fire time and its former ID.
WITH reopened AS (
    SELECT job_id, epoch_us(scheduled_time) AS fire_us, id, true AS is_open
    FROM executions WHERE ends_with(id, '~' || $index)
),
since AS (SELECT job_id, min(fire_us) AS first_us FROM reopened GROUP BY job_id),
ran AS (
    SELECT job_id, epoch_us(scheduled_time) AS fire_us, id, false AS is_open
    FROM {all_runs} LEFT JOIN since USING (job_id)
    WHERE trigger = 'schedule' AND is_run AND NOT starts_with(node_id, 'import:')
        AND scheduled_time > make_timestamp(least($at, coalesce(first_us, $at)))
),
parts AS (
    SELECT *, count(*) FILTER (is_open) OVER (PARTITION BY job_id ORDER BY fire_us) AS part
    FROM (FROM reopened UNION ALL FROM ran)
)
SELECT
    job_id,
    min(fire_us) FILTER (is_open),
    split_part(any_value(id) FILTER (is_open), '~', 1),
    min(fire_us) FILTER (NOT is_open),
    max(fire_us) FILTER (NOT is_open)
FROM parts
GROUP BY job_id, part
ORDER BY job_id, part
