title: "Failures by cause"
description: "The failed runs of a period by cause. Numbers, times, paths, URLs and IDs in a cause are masked."
sql: |
  SELECT coalesce(nullif(cause, ''), 'no reason was recorded') AS cause,
    count(*) AS failures, count(DISTINCT job) AS jobs, min(completed_at) AS first_seen, max(completed_at) AS last_seen,
    arg_max(job, completed_at) AS latest_job,
    format('The most common cause, “{}”, accounts for {:.0f} %.', any_value(coalesce(nullif(cause, ''), 'no reason was recorded')),
      100 * failures / sum(failures) OVER ()) AS summary
  FROM named_runs WHERE is_failure AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  GROUP BY 1 ORDER BY failures DESC, 1
columns:
  - {name: cause, title: Cause, unit: text}
  - {name: failures, title: Failures, unit: count}
  - {name: jobs, title: Jobs, unit: count}
  - {name: first_seen, title: First seen}
  - {name: last_seen, title: Last seen}
  - {name: latest_job, title: Latest job, unit: text}
  - {name: summary, unit: summary}
