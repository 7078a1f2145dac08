-- The jobs with a result that a repeat has replaced or marked as wrong since $since, with the range of those fire
-- times. Of the jobs without dependents, which are not in $upstream, only marked results are of interest.
-- A job in $covering also replaces a period's result when it is run by hand.
SELECT job_id, epoch_us(min(scheduled_time)), epoch_us(max(scheduled_time))
FROM executions
WHERE completed_at >= make_timestamp($since) AND {outcome} = 'succeeded'
    AND (trigger IN ('replay', 'backfill') OR (trigger = 'manual' AND job_id IN (SELECT unnest($covering::VARCHAR[]))))
    AND scheduled_time >= make_timestamp($since) AND {reason} IS DISTINCT FROM $done
    AND ({reason} = $wrong OR job_id IN (SELECT unnest($upstream::VARCHAR[])))
GROUP BY job_id
