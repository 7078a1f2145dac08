-- The jobs with scheduled runs that ended in [$since, $until), busiest first.
SELECT job_id
FROM {all_runs}
WHERE trigger = 'schedule' AND (is_success OR is_failure)
    AND scheduled_time >= make_timestamp($since) AND scheduled_time < make_timestamp($until)
GROUP BY job_id
ORDER BY count(*) DESC, job_id
