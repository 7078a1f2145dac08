title: "Flapping jobs"
description: "Jobs that go from success to failure and back most often."
sql: |
  WITH turns AS (
    SELECT job_name, scheduled_time, status,
      lag(status) OVER (PARTITION BY job_id ORDER BY scheduled_time) AS before
    FROM executions WHERE status IN ('success', 'failed')
      AND d >= current_date - $days AND completed_at >= current_date - $days)
  SELECT job_name, count(*) AS runs, count(*) FILTER (status <> before) AS turns
  FROM turns GROUP BY ALL HAVING turns > 0 ORDER BY turns DESC LIMIT 20
parameters:
  - name: days
    type: integer
    default: 30
    description: "Number of days to look back"
chart:
  kind: bar
  x: job_name
  y: turns
