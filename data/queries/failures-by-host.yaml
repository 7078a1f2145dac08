title: "Failures by host"
description: "The failed runs of a period by the host in their URL. Commands and SQL jobs have none."
sql: |
  SELECT coalesce(nullif(regexp_extract(url, '^[A-Za-z][A-Za-z0-9+.-]*://(?:[^/?#@]*@)?([^/?#]+)', 1), ''), 'unknown') AS host,
    count(*) AS failures, count(DISTINCT job) AS jobs, min(completed_at) AS first_seen, max(completed_at) AS last_seen,
    arg_max(job, completed_at) AS latest_job
  FROM named_runs WHERE is_failure AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  GROUP BY 1 ORDER BY failures DESC, 1
columns:
  - {name: host, title: Host, unit: text}
  - {name: failures, title: Failures, unit: count}
  - {name: jobs, title: Jobs, unit: count}
  - {name: first_seen, title: First seen}
  - {name: last_seen, title: Last seen}
  - {name: latest_job, title: Latest job, unit: text}
