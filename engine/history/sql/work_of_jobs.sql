-- The work of each of $jobs from its time in $starts until before that in $ends, newest first. A fire time or
-- event that succeeded at once is only included for the jobs in $whole. Steps are included with $with_steps.
WITH periods AS (
    SELECT unnest($jobs::VARCHAR[]) AS job_id, unnest($starts::BIGINT[]) AS since_us, unnest($ends::BIGINT[]) AS until_us
),
chosen AS NOT MATERIALIZED (
    FROM executions SEMI JOIN periods USING (job_id)
    WHERE completed_at >= make_timestamp($ended_since) AND ($with_steps OR trigger <> 'workflow')
        AND (trigger IN ('replay', 'backfill', 'manual') OR {outcome} <> 'succeeded' OR job_id IN (SELECT unnest($whole::VARCHAR[])))
)
SELECT {
    'key': work, 'job_id': job_id, 'fire_us': epoch_us(due_at), 'last_us': epoch_us(coalesce(last_fire_time, due_at)),
    'fires': fires, 'original_us': if(fire_time = due_at, 0, epoch_us(fire_time)),
    'cause': CASE kind WHEN 'fire_time' THEN 'schedule' WHEN 'step' THEN 'workflow' ELSE trigger END,
    'outcome': outcome, 'status': status, 'run': id, 'reason': coalesce(nullif(cause_line, ''), reason, ''),
    'reason_code': nullif(reason_code, ''), 'is_repeated': is_repeated,
    'decided_us': epoch_us(completed_at), 'decided_index': raft_index
}::JSON
FROM {work} JOIN periods USING (job_id)
WHERE epoch_us(coalesce(last_fire_time, due_at)) >= since_us AND epoch_us(due_at) < until_us
    AND (kind IN ('fire_time', 'request') OR ($with_steps AND kind = 'step'))
    AND (NOT $outstanding OR (outcome IN ('failed', 'missed') AND (kind = 'fire_time' OR reason_code <> 'replaced')))
ORDER BY due_at DESC, raft_index DESC
LIMIT $most
