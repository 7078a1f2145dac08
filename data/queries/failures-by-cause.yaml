title: "Failures by cause"
description: "The failed runs of a period by cause. Long numbers and durations in errors become N."
sql: |
  SELECT left(regexp_replace(coalesce(nullif(error, ''), nullif(reason, ''), 'no reason was recorded'),
      '\d{4,}|\d+(?:\.\d+)?( ?m?s)\b', 'N\1', 'g'), 160) AS cause,
    count(*) AS failures, count(DISTINCT job) AS jobs, min(completed_at) AS first_seen, max(completed_at) AS last_seen,
    arg_max(job, completed_at) AS latest_job,
    format('The most common cause, “{}”, accounts for {:.0f} %.', cause, 100 * failures / sum(failures) OVER ()) AS summary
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
