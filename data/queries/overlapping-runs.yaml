title: "Concurrent runs"
description: "The peak number of concurrent runs in each hour."
sql: |
  WITH marks AS (
    SELECT started_at AS moment, 1 AS step FROM runs WHERE started_at IS NOT NULL
      AND d >= current_date - $days AND completed_at >= current_date - $days
    UNION ALL
    SELECT completed_at, -1 FROM runs WHERE started_at IS NOT NULL
      AND d >= current_date - $days AND completed_at >= current_date - $days),
  levels AS (SELECT moment, sum(step) OVER (ORDER BY moment, step ROWS UNBOUNDED PRECEDING) AS running FROM marks)
  SELECT date_trunc('hour', moment) AS hour, max(running) AS most_at_once
  FROM levels GROUP BY ALL ORDER BY hour
parameters:
  - name: days
    type: integer
    default: 7
    description: "Number of days to look back"
chart:
  kind: area
  x: hour
  y: most_at_once
