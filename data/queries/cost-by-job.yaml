title: "Cost by job"
description: "The cost of each job on the days of a period, with the most expensive first."
sql: |
  SELECT job, sum(cost) AS cost, sum(runs)::BIGINT AS runs, sum(retries_cost) AS retries FROM costs
  WHERE job IS NOT NULL AND timezone($zone, (day + 1)::TIMESTAMP) > $since AND timezone($zone, day::TIMESTAMP) < $until
  GROUP BY job ORDER BY 2 DESC, job
columns:
  - {name: job, title: Job, unit: text}
  - {name: cost, title: Cost, unit: money}
  - {name: runs, title: Runs, unit: count}
  - {name: retries, title: Retries, unit: money}
