title: "Minutes with the most run starts"
description: "The 20 minutes of a period in which the most runs started."
sql: |
  WITH minutes AS (
    SELECT epoch_us(coalesce(started_at, completed_at)) // 60000000 AS number, count(*) AS ran, count(DISTINCT job_id) AS jobs,
      quantile_cont(lateness_ms, 0.95) AS lateness_p95_ms
    FROM runs WHERE is_run AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
    GROUP BY number ORDER BY ran DESC, number LIMIT 20
  )
  SELECT strftime(timezone($zone, to_timestamp(60 * number)), '%Y-%m-%d %H:%M') AS minute, ran AS runs, jobs, lateness_p95_ms
  FROM minutes ORDER BY ran DESC, number
columns:
  - {name: minute, title: Minute, unit: time}
  - {name: runs, title: Runs, unit: count}
  - {name: jobs, title: Jobs, unit: count}
  - {name: lateness_p95_ms, title: Lateness P95, unit: ms}
