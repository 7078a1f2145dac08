title: "Error budget by day"
description: "The share of the error budget that each day of a period spent."
sql: |
  WITH totals AS (
    SELECT timezone($zone, completed_at)::DATE AS day, sum(evaluated)::BIGINT AS total, count(*) FILTER (is_success) AS successes
    FROM runs WHERE d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
    GROUP BY day
  )
  SELECT day, total AS runs, total - successes AS failed, successes / nullif(total, 0) AS success_share,
    total * (1 - $slo) AS budget, failed / nullif(budget, 0) AS spent,
    sum(total - successes) OVER (ORDER BY day) / nullif(sum(total) OVER () * (1 - $slo), 0) AS spent_so_far
  FROM totals ORDER BY day
parameters:
  - {name: slo, default: 0.99, description: "The share of runs that should succeed"}
chart: {kind: line, x: day, y: spent_so_far}
columns:
  - {name: day, title: Day}
  - {name: runs, title: Evaluated runs, unit: count}
  - {name: failed, title: Failed, unit: count}
  - {name: success_share, title: Success, unit: share}
  - {name: budget, title: Budget, unit: number}
  - {name: spent, title: Budget spent, unit: share}
  - {name: spent_so_far, title: Total budget spent, unit: share}
