title: "Jobs, most budget spent first"
description: "The share of its error budget that each job spent in a period."
sql: |
  WITH totals AS (
    SELECT job, sum(evaluated)::BIGINT AS total, count(*) FILTER (is_success) AS successes
    FROM named_runs WHERE evaluated > 0 AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
    GROUP BY job
  )
  SELECT job, total AS runs, total - successes AS failed, successes / nullif(total, 0) AS success_share,
    total * (1 - $slo) AS budget, failed / nullif(budget, 0) AS spent
  FROM totals ORDER BY spent DESC, job
parameters:
  - {name: slo, default: 0.99, description: "The share of runs that should succeed"}
columns:
  - {name: job, title: Job, unit: text}
  - {name: runs, title: Evaluated runs, unit: count}
  - {name: failed, title: Failed, unit: count}
  - {name: success_share, title: Success, unit: share}
  - {name: budget, title: Budget, unit: number}
  - {name: spent, title: Budget spent, unit: share}
