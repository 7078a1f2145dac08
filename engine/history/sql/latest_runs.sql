-- The latest $most runs of each of $jobs that count towards its success rate, among those
-- that ended since $since, oldest first.
SELECT job_id, unnest(list_reverse(max_by(
    {'id': id, 'at_us': epoch_us(scheduled_time), 'duration_ms': duration_ms, 'failed': NOT is_success},
    scheduled_time, $most
)), recursive := true)
FROM {all_runs}
WHERE completed_at >= make_timestamp($since) AND list_contains($jobs, job_id) AND evaluated > 0
GROUP BY job_id
