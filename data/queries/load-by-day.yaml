title: "Runs by day"
description: "The number of runs on each day of a period that had any."
sql: |
  SELECT timezone($zone, completed_at)::DATE AS day, count(*) AS runs
  FROM runs WHERE is_run AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  GROUP BY day ORDER BY day
columns:
  - {name: day, title: Day}
  - {name: runs, title: Runs, unit: count}
