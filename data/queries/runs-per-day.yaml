title: "Runs per day"
description: "How many runs ended each day, by outcome."
sql: |
  SELECT completed_at::DATE AS day, status, sum(fires)::BIGINT AS runs
  FROM runs WHERE d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY day, status
parameters:
  - name: days
    type: integer
    default: 90
    description: "Number of days to look back"
chart:
  kind: area
  x: day
  y: runs
  color: status
