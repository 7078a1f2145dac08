title: "Slowest jobs"
description: "The jobs whose runs take longest, by the 95th percentile."
sql: |
  SELECT job_name, count(*) AS runs, round(quantile_cont(duration_ms, 0.5)) AS p50_ms,
    round(quantile_cont(duration_ms, 0.95)) AS p95_ms, namespace, job
  FROM named_runs
  WHERE is_run AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY p95_ms DESC LIMIT 20
parameters:
  - name: days
    type: integer
    default: 30
    description: "Number of days to look back"
chart:
  kind: bar
  x: job
  y: p95_ms
