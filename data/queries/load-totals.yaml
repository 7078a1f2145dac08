title: "Load totals"
description: "The number of runs of a period, their peaks, and their daily growth."
sql: |
  WITH moves AS (
    SELECT unnest([coalesce(started_at, completed_at), completed_at]) AS moment, unnest([1, -1]) AS step
    FROM runs WHERE is_run AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  ),
  levels AS (SELECT moment, sum(step) OVER (ORDER BY moment, step ROWS UNBOUNDED PRECEDING) AS level FROM moves),
  minutes AS (
    SELECT to_timestamp(epoch_us(coalesce(started_at, completed_at)) // 60000000 * 60) AS minute, completed_at >= $since AS is_current, count(*) AS ran
    FROM runs WHERE is_run AND d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
    GROUP BY ALL
  ),
  days AS (
    SELECT timezone($zone, minute)::DATE AS day, sum(ran) AS ran FROM minutes WHERE is_current
    GROUP BY day QUALIFY day > min(day) OVER () AND day < max(day) OVER ()
  )
  SELECT coalesce(sum(ran) FILTER (is_current), 0)::BIGINT AS runs, (SELECT coalesce(max(level), 0) FROM levels) AS most,
    max(ran) FILTER (is_current) AS busiest,
    (SELECT regr_slope(ran, day - DATE '1970-01-01') FROM days HAVING count(*) >= 3) AS growth,
    format('{:,} in the previous period', coalesce(sum(ran) FILTER (NOT is_current), 0)::BIGINT) AS runs_before,
    strftime(timezone($zone, arg_max(minute, (ran, -epoch(minute))) FILTER (is_current)), '%Y-%m-%d %H:%M') AS busiest_at,
    if(busiest IS NULL, 'Nothing ran in this period.', NULL) AS summary
  FROM minutes
columns:
  - {name: runs, title: Runs, unit: count, note: "runs_before"}
  - {name: most, title: Peak concurrent runs, unit: count, note: "concurrent runs"}
  - {name: busiest, title: Busiest minute, unit: count, note: "busiest_at"}
  - {name: growth, title: Growth, unit: number, note: "daily change in runs per day, over full days"}
  - {name: summary, unit: summary}
