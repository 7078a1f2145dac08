-- Those of $jobs whose durations may depend on the weekday or the month end: the $most with the most
-- work. A job is chosen if, among its successful runs that were due from $since on and over by
-- $until, the days of one group differ from its median day by $effect on a log scale and by $errors
-- standard errors. Days are in UTC, so the three days around a month end are a group each.
-- The last three weeks of each weekday are one too, because its durations may have changed.
WITH days AS (
    SELECT
        job_id,
        scheduled_time::DATE AS day,
        avg(ln(greatest(duration_ms, 0) + 1)) AS value,
        sum(duration_ms) AS work_ms
    FROM {all_runs}
    WHERE is_success AND trigger = 'schedule' AND duration_ms IS NOT NULL
        AND id NOT IN (SELECT execution_id FROM injections)
        AND scheduled_time >= make_timestamp($since) AND completed_at < make_timestamp($until)
        AND job_id IN (SELECT unnest($jobs))
    GROUP BY job_id, day
),
weekdays AS (
    SELECT job_id, median(value) AS value, count(*) AS days, mad(value) AS spread
    FROM days
    GROUP BY job_id, isodow(day)
),
overall AS (
    SELECT job_id, median(value) AS value, mad(value) AS spread, round(sum(work_ms)) AS work_ms
    FROM days
    GROUP BY job_id
),
usual AS (
    -- 1.85 converts a median absolute deviation to the standard error of a median. If half of the
    -- days are slow, only the spread within each weekday shows the noise, though it understates it.
    SELECT job_id, overall.value, work_ms, 1.85 * least(overall.spread, 2 * avg(weekdays.spread)) AS noise
    FROM overall JOIN weekdays USING (job_id)
    GROUP BY job_id, overall.value, overall.spread, work_ms
),
groups AS (
    SELECT job_id, value, days FROM weekdays
    UNION ALL
    SELECT job_id, median(value), count(*) FROM days
    WHERE day >= make_timestamp($until)::DATE - 21
    GROUP BY job_id, isodow(day) HAVING count(*) >= 3
    UNION ALL
    SELECT job_id, median(value), count(*) FROM days
    WHERE dayofmonth(day + 2) <= 3
    GROUP BY job_id, dayofmonth(day + 2)
)
SELECT job_id
FROM groups JOIN usual USING (job_id)
WHERE days >= 2 AND abs(groups.value - usual.value) >= greatest($effect, $errors * noise / sqrt(days))
GROUP BY job_id, work_ms
ORDER BY work_ms DESC, job_id
LIMIT $most
