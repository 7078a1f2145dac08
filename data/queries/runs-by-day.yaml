title: "Runs by day"
description: "The runs of each day of a period, and their durations."
sql: |
  WITH days AS (
    SELECT unnest(generate_series(timezone($zone, $since::TIMESTAMPTZ)::DATE,
      timezone($zone, $until::TIMESTAMPTZ - INTERVAL 1 MICROSECOND)::DATE, INTERVAL 1 DAY))::DATE AS day
  ),
  totals AS (
    SELECT timezone($zone, completed_at)::DATE AS day, count(*) FILTER (is_run) AS ran, count(*) FILTER (is_success) AS successes,
      count(*) FILTER (is_failure) AS failures, sum(skipped) AS skips, quantile_cont(duration_ms, 0.95) AS duration_p95_ms
    FROM runs WHERE d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
    GROUP BY day
  )
  SELECT day, coalesce(ran, 0) AS runs, coalesce(successes, 0) AS success, coalesce(failures, 0) AS failed,
    coalesce(skips, 0) AS skipped, duration_p95_ms
  FROM days LEFT JOIN totals USING (day) ORDER BY day
chart: {kind: bar, x: day, y: "success,failed"}
columns:
  - {name: day, title: Day}
  - {name: runs, title: Runs, unit: count}
  - {name: success, title: Succeeded, unit: count}
  - {name: failed, title: Failed, unit: count}
  - {name: skipped, title: Skipped, unit: count}
  - {name: duration_p95_ms, title: Duration P95, unit: ms}
