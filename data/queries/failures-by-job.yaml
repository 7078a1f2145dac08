title: "Failures by job"
description: "The jobs with failures in a period, and the most common cause of each."
sql: |
  SELECT job, count(*) FILTER (is_failure) AS failures, count(*) AS judged, failures / judged AS share,
    min(completed_at) FILTER (is_failure) AS first_seen, max(completed_at) FILTER (is_failure) AS last_seen,
    mode(CASE WHEN is_failure THEN coalesce(nullif(cause, ''), 'no reason was recorded') END) AS commonest_cause
  FROM named_runs WHERE (is_success OR is_failure) AND d >= $since::DATE - 1 AND completed_at >= $since AND completed_at < $until
  GROUP BY job HAVING failures > 0 ORDER BY failures DESC, job
columns:
  - {name: job, title: Job, unit: text}
  - {name: failures, title: Failures, unit: count}
  - {name: judged, title: Runs, unit: count}
  - {name: share, title: Share, unit: share}
  - {name: first_seen, title: First seen}
  - {name: last_seen, title: Last seen}
  - {name: commonest_cause, title: Most common cause, unit: text}
