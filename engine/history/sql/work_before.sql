-- For each of $jobs, its last fire time before its time in $times that no user decided against.
SELECT job_id, epoch_us(max(scheduled_time))
FROM executions JOIN (SELECT unnest($jobs::VARCHAR[]) AS job_id, unnest($times::BIGINT[]) AS before_us) USING (job_id)
WHERE epoch_us(scheduled_time) < before_us AND trigger IN ('schedule', 'backfill') AND {outcome} <> 'skipped'
GROUP BY job_id
