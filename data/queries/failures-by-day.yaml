title: "Failures by day"
description: "The failed runs of each day of a period."
sql: |
  WITH days AS (
    SELECT unnest(generate_series(timezone($zone, $since::TIMESTAMPTZ)::DATE,
      timezone($zone, $until::TIMESTAMPTZ - INTERVAL 1 MICROSECOND)::DATE, INTERVAL 1 DAY))::DATE AS day
  ),
  failures AS (
    SELECT timezone($zone, completed_at)::DATE AS day FROM runs
    WHERE is_failure AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  )
  SELECT day, count(failures.day) AS failed FROM days LEFT JOIN failures USING (day) GROUP BY day ORDER BY day
chart: {kind: bar, x: day, y: failed}
columns:
  - {name: day, title: Day}
  - {name: failed, title: Failures, unit: count}
