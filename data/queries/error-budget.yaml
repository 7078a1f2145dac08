title: "Error budget"
description: "The success rate of a period against an objective, and of the period before it."
sql: |
  WITH totals AS (
    SELECT completed_at >= $since AS is_current, sum(evaluated)::BIGINT AS total, count(*) FILTER (is_success) AS successes,
      sum(missed)::BIGINT AS misses
    FROM runs WHERE d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
    GROUP BY is_current
  )
  SELECT successes / nullif(total, 0) AS success, $slo AS objective, coalesce(total - successes, 0) AS failures,
    failures / nullif(total * (1 - $slo), 0) AS spent,
    format('{:.1f} allowed by the objective', coalesce(total, 0) * (1 - $slo)) AS allowed,
    if(success IS NULL, 'No run finished in this period, so there is nothing to evaluate.', concat(
      format('The objective of {:.2f} % was {}: {:.2f} % of {:,} {} succeeded.',
        100 * $slo, if(success >= $slo, 'met', 'missed'), 100 * success, total, if(total = 1, 'run', 'runs')),
      if(misses > 0, format(' The failures include {:,} missed {}.', misses, if(misses = 1, 'run', 'runs')), '')
    )) AS summary
  FROM (VALUES (true), (false)) AS periods (is_current) LEFT JOIN totals USING (is_current)
  ORDER BY is_current DESC
parameters:
  - {name: slo, default: 0.99, description: "The share of runs that should succeed"}
columns:
  - {name: success, title: Success, unit: share}
  - {name: objective, title: Objective, unit: share, note: "the requested SLO"}
  - {name: failures, title: Failures, unit: count, note: "allowed"}
  - {name: spent, title: Budget spent, unit: share, note: "of the failures that the objective allows"}
  - {name: summary, unit: summary}
