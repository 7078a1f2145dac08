title: "Lateness by minute"
description: "The median and maximum lateness of the runs due in each minute (UTC)."
sql: |
  SELECT date_trunc('minute', scheduled_time) AS minute, count(*) AS runs,
    round(quantile_cont(lateness_ms, 0.5), 1) AS p50_ms, round(max(lateness_ms), 1) AS worst_ms
  FROM runs
  WHERE lateness_ms IS NOT NULL
    AND scheduled_time >= now() - to_hours($hours)
  GROUP BY ALL ORDER BY minute
parameters:
  - name: hours
    type: integer
    default: 6
    description: "Number of hours to look back"
chart:
  kind: line
  x: minute
  y: worst_ms
