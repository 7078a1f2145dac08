title: "Hours of the day"
description: "The runs of a period by the hour in which they started."
sql: |
  SELECT hour(timezone($zone, coalesce(started_at, completed_at))) AS hour, count(*) AS runs,
    coalesce(sum(duration_ms) / 3600000, 0) AS busy_hours, quantile_cont(lateness_ms, 0.95) AS lateness_p95_ms,
    format('The busiest hour of the day begins at {:02d}:00.', first(hour) OVER (ORDER BY count(*) DESC, hour)) AS summary
  FROM runs WHERE is_run AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  GROUP BY hour ORDER BY hour
chart: {kind: bar, x: hour, y: runs}
columns:
  - {name: hour, title: Hour, unit: count}
  - {name: runs, title: Runs, unit: count}
  - {name: busy_hours, title: Busy hours, unit: number}
  - {name: lateness_p95_ms, title: Lateness P95, unit: ms}
  - {name: summary, unit: summary}
