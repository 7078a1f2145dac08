-- Scheduled runs that began in [$since, $until), by hour since the epoch.
SELECT epoch_us(scheduled_time) // 3600000000 AS hour, count(*) AS starts
FROM {all_runs}
WHERE trigger = 'schedule' AND is_run
    AND scheduled_time >= make_timestamp($since) AND scheduled_time < make_timestamp($until)
GROUP BY hour
ORDER BY hour
