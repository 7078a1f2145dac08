title: "Cost by day"
description: "The cost of each day of a period, in US dollars."
sql: |
  SELECT day, sum(cost) AS cost FROM costs
  WHERE timezone($zone, (day + 1)::TIMESTAMP) > $since AND timezone($zone, day::TIMESTAMP) < $until
  GROUP BY day ORDER BY day
chart: {kind: bar, x: day, y: cost}
columns:
  - {name: day, title: Day}
  - {name: cost, title: Cost, unit: money}
