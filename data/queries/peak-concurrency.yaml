title: "Peak concurrency"
description: "The largest number of concurrent runs on each day of a period."
sql: |
  WITH moves AS (
    SELECT unnest([coalesce(started_at, completed_at), completed_at]) AS moment, unnest([1, -1]) AS step
    FROM runs WHERE is_run AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  ),
  levels AS (SELECT moment, sum(step) OVER (ORDER BY moment, step ROWS UNBOUNDED PRECEDING) AS level FROM moves),
  peaks AS (SELECT max(level) AS level, timezone($zone, arg_max(moment, level)) AS moment FROM levels GROUP BY epoch_us(moment) // 900000000)
  SELECT moment::DATE AS day, max(level) AS most, strftime(arg_max(moment, (level, -epoch(moment))), '%H:%M:%S') AS reached_at
  FROM peaks GROUP BY day ORDER BY day
chart: {kind: line, x: day, y: most}
columns:
  - {name: day, title: Day}
  - {name: most, title: Peak concurrent runs, unit: count}
  - {name: reached_at, title: Reached at, unit: text}
