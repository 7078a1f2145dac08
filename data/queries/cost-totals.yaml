title: "Cost totals"
description: "The cost of the days of a period, and the parts that retries and idle machines had in it."
sql: |
  SELECT sum(cost) AS cost, coalesce(sum(runs), 0)::BIGINT AS runs, sum(retries_cost) AS retries,
    sum(cost) FILTER (job_id IS NULL) AS idle,
    if(count(*) = 0, 'No run has a cost in this period. A run has one once a price applies to it.',
      format('The runs cost {}{:,.2f}.', chr(36), sum(cost)) || coalesce(format(' The job {} cost the most.', (
        SELECT job FROM costs WHERE job IS NOT NULL
          AND timezone($zone, (day + 1)::TIMESTAMP) > $since AND timezone($zone, day::TIMESTAMP) < $until
        GROUP BY job ORDER BY sum(cost) DESC, job LIMIT 1
      )), '')) AS summary
  FROM costs WHERE timezone($zone, (day + 1)::TIMESTAMP) > $since AND timezone($zone, day::TIMESTAMP) < $until
columns:
  - {name: cost, title: Cost, unit: money}
  - {name: runs, title: Priced runs, unit: count}
  - {name: retries, title: Retries, unit: money}
  - {name: idle, title: Idle machines, unit: money}
  - {name: summary, unit: summary}
