title: "Success rate by job"
description: "The share of runs that succeeded, the worst first."
sql: |
  SELECT job_name, count(*) AS runs, round(100.0 * count(*) FILTER (status = 'success') / count(*), 2) AS success_percent
  FROM executions WHERE status IN ('success', 'failed')
    AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY success_percent, runs DESC
parameters:
  - name: days
    type: integer
    default: 30
    description: "Number of days to look back"
chart:
  kind: bar
  x: job_name
  y: success_percent
