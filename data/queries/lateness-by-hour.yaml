title: "Lateness by hour"
description: "How late runs start, by the hour of the day, UTC."
sql: |
  SELECT hour(scheduled_time) AS hour_utc, count(*) AS runs,
    round(quantile_cont(lateness_ms, 0.5), 1) AS p50_ms, round(quantile_cont(lateness_ms, 0.99), 1) AS p99_ms
  FROM runs
  WHERE lateness_ms IS NOT NULL
    AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY hour_utc
parameters:
  - name: days
    type: integer
    default: 30
    description: "Number of days to look back"
chart:
  kind: line
  x: hour_utc
  y: p99_ms
