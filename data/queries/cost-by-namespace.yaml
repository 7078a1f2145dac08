title: "Cost by namespace"
description: "The cost of each namespace's jobs on the days of a period, with the most expensive first."
sql: |
  SELECT namespace, sum(cost) AS cost, sum(runs)::BIGINT AS runs FROM costs
  WHERE job IS NOT NULL AND timezone($zone, (day + 1)::TIMESTAMP) > $since AND timezone($zone, day::TIMESTAMP) < $until
  GROUP BY namespace ORDER BY 2 DESC, namespace
columns:
  - {name: namespace, title: Namespace, unit: text}
  - {name: cost, title: Cost, unit: money}
  - {name: runs, title: Runs, unit: count}
