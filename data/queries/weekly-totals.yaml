title: "Totals"
description: "The headline figures of a period and of the one before it."
sql: |
  WITH totals AS (
    SELECT completed_at >= $since AS is_current, count(*) FILTER (is_run) AS ran,
      count(DISTINCT job_id) FILTER (is_run) AS jobs, count(*) FILTER (is_failure) AS failures,
      count(*) FILTER (is_success) / nullif(sum(evaluated), 0) AS success, sum(missed) AS misses,
      quantile_cont(lateness_ms, 0.95) AS lateness_p95_ms
    FROM runs WHERE d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
    GROUP BY is_current
  ),
  spent AS (
    SELECT day >= timezone($zone, $since::TIMESTAMPTZ)::DATE AS is_current, sum(cost) AS cost FROM costs
    WHERE day >= timezone($zone, $previous::TIMESTAMPTZ)::DATE AND day < timezone($zone, $until::TIMESTAMPTZ)::DATE
      AND timezone($zone, $since::TIMESTAMPTZ)::TIME = '00:00' AND timezone($zone, $until::TIMESTAMPTZ)::TIME = '00:00'
    GROUP BY is_current
  )
  SELECT coalesce(ran, 0) AS runs, success, coalesce(failures, 0) AS failed, lateness_p95_ms,
    coalesce(misses, 0) AS missed, cost,
    if(success IS NULL, if(ran > 0, 'No run finished in this period.', 'Nothing ran in this period.'), concat(
      format('{:.2f} % of the runs succeeded', 100 * success),
      format(', compared with {:.2f} % in the previous period', 100 * lag(success) OVER (ORDER BY is_current)),
      format('. {:,} {} ran {:,} {}.', jobs, if(jobs = 1, 'job', 'jobs'), ran, if(ran = 1, 'time', 'times'))
    )) AS summary
  FROM (VALUES (true), (false)) AS periods (is_current) LEFT JOIN totals USING (is_current) LEFT JOIN spent USING (is_current)
  ORDER BY is_current DESC
columns:
  - {name: runs, title: Runs, unit: count}
  - {name: success, title: Success, unit: share}
  - {name: failed, title: Failed, unit: count}
  - {name: lateness_p95_ms, title: Lateness P95, unit: ms}
  - {name: missed, title: Missed, unit: count}
  - {name: cost, title: Cost, unit: money}
  - {name: summary, unit: summary}
