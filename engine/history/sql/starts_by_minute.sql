-- Scheduled runs that began since $since, by minute of the day, UTC.
SELECT hour(scheduled_time) * 60 + minute(scheduled_time) AS minute, count(*) AS starts
FROM {all_runs}
WHERE trigger = 'schedule' AND is_run AND scheduled_time >= make_timestamp($since)
GROUP BY minute
