-- The runs and skips of the fire times of $jobs in [$since, $until), with their repeats, in log order. With
-- $omits_usual, fire times that succeeded and were never repeated are left out.
WITH RECURSIVE chosen AS (
    FROM executions
    WHERE job_id IN (SELECT unnest($jobs::VARCHAR[])) AND trigger IN ('schedule', 'backfill', 'replay')
        AND coalesce(scheduled_until, scheduled_time) >= make_timestamp($since)
        AND (scheduled_time < make_timestamp($until) OR trigger = 'replay')
),
{work}
SELECT
    job_id, try_cast(split_part(work, '@', 2) AS BIGINT) AS first_us,
    coalesce(epoch_us(scheduled_until), first_us), id, trigger, status, reason, epoch_us(completed_at)
FROM linked
WHERE first_us < $until
QUALIFY NOT ($omits_usual AND bool_and(trigger = 'schedule' AND status = 'success') OVER (PARTITION BY work))
ORDER BY raft_index, raft_pos
