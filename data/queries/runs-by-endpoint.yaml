title: "Runs by endpoint"
description: "The runs of a period by the server in their URL, with their failures and durations."
sql: |
  SELECT regexp_extract(url, '^[A-Za-z][A-Za-z0-9+.-]*://(?:[^/?#@]*@)?([^/?#]+)', 1) AS endpoint, count(*) AS runs,
    count(*) FILTER (is_failure) AS failed, quantile_cont(duration_ms, 0.5) AS median_ms,
    quantile_cont(duration_ms, 0.99) AS p99_ms, count(DISTINCT job_id) AS jobs, max(completed_at) FILTER (is_failure) AS last_failure
  FROM runs WHERE is_run AND endpoint <> '' AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  GROUP BY 1 ORDER BY failed DESC, runs DESC, 1
columns:
  - {name: endpoint, title: Server, unit: text}
  - {name: runs, title: Runs, unit: count}
  - {name: failed, title: Failed, unit: count}
  - {name: median_ms, title: Median duration, unit: ms}
  - {name: p99_ms, title: Duration P99, unit: ms}
  - {name: jobs, title: Jobs, unit: count}
  - {name: last_failure, title: Last failure}
