title: "Jobs, most failures first"
description: "The runs of each job in a period, and their durations."
sql: |
  SELECT job, count(*) FILTER (is_run) AS runs, count(*) FILTER (is_success) AS success,
    count(*) FILTER (is_failure) AS failed, sum(skipped) AS skipped, count(*) FILTER (is_run AND attempts > 1) AS retried,
    quantile_cont(duration_ms, 0.95) AS duration_p95_ms, coalesce(sum(duration_ms) / 3600000, 0) AS busy_hours
  FROM named_runs WHERE d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  GROUP BY job ORDER BY failed DESC, 2 DESC, job
columns:
  - {name: job, title: Job, unit: text}
  - {name: runs, title: Runs, unit: count}
  - {name: success, title: Succeeded, unit: count}
  - {name: failed, title: Failed, unit: count}
  - {name: skipped, title: Skipped, unit: count}
  - {name: retried, title: Retried, unit: count}
  - {name: duration_p95_ms, title: Duration P95, unit: ms}
  - {name: busy_hours, title: Busy hours, unit: number}
