title: "Busiest minutes"
description: "The minutes in which most runs were due."
sql: |
  SELECT date_trunc('minute', scheduled_time) AS minute, count(*) AS runs, count(DISTINCT job_id) AS jobs
  FROM runs WHERE is_run
    AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY runs DESC, minute LIMIT 50
parameters:
  - name: days
    type: integer
    default: 7
    description: "Number of days to look back"
chart:
  kind: bar
  x: minute
  y: runs
