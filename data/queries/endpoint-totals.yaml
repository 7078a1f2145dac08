title: "Endpoint totals"
description: "The number of servers that jobs called in a period, and of the runs that called them."
sql: |
  WITH calls AS (
    SELECT regexp_extract(url, '^[A-Za-z][A-Za-z0-9+.-]*://(?:[^/?#@]*@)?([^/?#]+)', 1) AS endpoint, is_failure, duration_ms
    FROM runs WHERE is_run AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  )
  SELECT count(DISTINCT endpoint) AS endpoints, count(*) AS runs, count(*) FILTER (is_failure) AS failed,
    quantile_cont(duration_ms, 0.5) AS median_ms,
    if(count(*) = 0, 'No job called a server in this period.', format('{:,} of {:,} {} had failed runs.',
      count(DISTINCT endpoint) FILTER (is_failure), count(DISTINCT endpoint), if(count(DISTINCT endpoint) = 1, 'server', 'servers')
    )) AS summary
  FROM calls WHERE endpoint <> ''
columns:
  - {name: endpoints, title: Servers, unit: count}
  - {name: runs, title: Runs, unit: count}
  - {name: failed, title: Failed, unit: count}
  - {name: median_ms, title: Median duration, unit: ms}
  - {name: summary, unit: summary}
