title: "Reasons for failure"
description: "The causes of failed runs, most frequent first."
sql: |
  SELECT cause AS why, status_code, count(*) AS runs,
    count(DISTINCT job_id) AS jobs, max(scheduled_time) AS latest
  FROM runs WHERE is_failure
    AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY runs DESC LIMIT 50
parameters:
  - name: days
    type: integer
    default: 90
    description: "Number of days to look back"
chart:
  kind: bar
  x: why
  y: runs
