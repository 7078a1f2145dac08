title: "Failure totals"
description: "The failures of a period and of the one before it."
sql: |
  WITH totals AS (
    SELECT completed_at >= $since AS is_current, count(*) FILTER (is_failure) AS failed,
      count(*) FILTER (is_success OR is_failure) AS finished, count(DISTINCT job_id) FILTER (is_failure) AS failing,
      count(*) FILTER (status = 'unknown') AS doubtful
    FROM runs WHERE d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
    GROUP BY is_current
  )
  SELECT coalesce(failed, 0) AS failures, failed / nullif(finished, 0) AS share, coalesce(failing, 0) AS jobs,
    coalesce(doubtful, 0) AS unknown,
    format('{} of {:,} {} failed.', if(failures = 0, 'None', format('{:,}', failures)), coalesce(finished, 0),
      if(finished = 1, 'run', 'runs')) AS summary
  FROM (VALUES (true), (false)) AS periods (is_current) LEFT JOIN totals USING (is_current)
  ORDER BY is_current DESC
columns:
  - {name: failures, title: Failures, unit: count}
  - {name: share, title: Share of runs, unit: share}
  - {name: jobs, title: Jobs with failures, unit: count}
  - {name: unknown, title: Unknown outcomes, unit: count, note: "no node could determine the outcome of these runs"}
  - {name: summary, unit: summary}
