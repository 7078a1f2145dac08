-- The jobs of a namespace that have records for the period, under every name that they had in it.
SELECT DISTINCT job_id, job_name
FROM executions
WHERE namespace = $namespace AND scheduled_time < make_timestamp($until)
    AND coalesce(scheduled_until, scheduled_time) >= make_timestamp($since)
