title: "Missed runs"
description: "Skipped fire times, by job and reason."
sql: |
  SELECT job_name, reason, sum(fires) AS fires, max(scheduled_time) AS latest, namespace, job
  FROM named_runs WHERE NOT is_run
    AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY fires DESC
parameters:
  - name: days
    type: integer
    default: 90
    description: "Number of days to look back"
chart:
  kind: bar
  x: job
  y: fires
  color: reason
