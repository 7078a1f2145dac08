-- Each job's number of runs and successes, from $since to $cut and from $cut to $until.
SELECT job_id,
    count(*) FILTER (completed_at < make_timestamp($cut)),
    count(*) FILTER (completed_at < make_timestamp($cut) AND is_success),
    count(*) FILTER (completed_at >= make_timestamp($cut)),
    count(*) FILTER (completed_at >= make_timestamp($cut) AND is_success)
FROM {all_runs}
WHERE completed_at >= make_timestamp($since) AND completed_at < make_timestamp($until)
    AND attempts > 0 AND is_run
    AND id NOT IN (SELECT execution_id FROM injections WHERE attempt IS NULL AND effect = 'failure')
GROUP BY job_id
