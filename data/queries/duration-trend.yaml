title: "Duration trend"
description: "The median duration per day, for one job or for all jobs."
sql: |
  SELECT completed_at::DATE AS day, round(quantile_cont(duration_ms, 0.5)) AS p50_ms, round(quantile_cont(duration_ms, 0.95)) AS p95_ms
  FROM named_runs
  WHERE is_run AND $job IN ('', job, job_name, job_id)
    AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY day
parameters:
  - name: job
    type: text
    default: ""
    description: "The job as namespace/name, or its ID. A name alone matches in every namespace."
  - name: days
    type: integer
    default: 90
    description: "Number of days to look back"
chart:
  kind: line
  x: day
  y: p50_ms
