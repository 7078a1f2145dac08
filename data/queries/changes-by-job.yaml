title: "Changes since the previous period"
description: "The jobs that began or stopped failing or running, and those whose median duration changed by half."
sql: |
  WITH periods AS (
    SELECT job_id, completed_at >= $since AS is_current, arg_max(job, completed_at) AS job, count(*) AS ran,
      count(*) FILTER (is_failure) AS failures, median(duration_ms) AS median_ms
    FROM named_runs WHERE is_run AND d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
    GROUP BY ALL
  ),
  changes AS (
    SELECT coalesce(new.job, old.job) AS job, old.failures AS failures_before, new.failures,
      old.median_ms AS median_before_ms, new.median_ms,
      CASE WHEN old.ran IS NULL THEN 'Started running'
        WHEN new.ran IS NULL THEN 'Stopped running'
        WHEN old.failures = 0 AND new.failures > 0 THEN 'Started failing'
        WHEN new.failures >= old.failures + 3 AND new.failures / new.ran >= 2 * old.failures / old.ran THEN 'Fails more often'
        WHEN old.failures > 0 AND new.failures = 0 THEN 'Stopped failing'
        WHEN least(old.ran, new.ran) < 3 OR abs(new.median_ms - old.median_ms) < 1000 THEN NULL
        WHEN new.median_ms >= 1.5 * old.median_ms THEN 'Slower'
        WHEN old.median_ms >= 1.5 * new.median_ms THEN 'Faster' END AS change
    FROM (FROM periods WHERE is_current) AS new FULL JOIN (FROM periods WHERE NOT is_current) AS old USING (job_id)
  )
  SELECT job, change, failures_before, failures, median_before_ms, median_ms
  FROM changes WHERE change IS NOT NULL AND EXISTS (FROM periods WHERE NOT is_current)
  ORDER BY list_position(['Started failing', 'Fails more often', 'Stopped running', 'Slower', 'Stopped failing', 'Faster', 'Started running'], change),
    failures DESC, job
columns:
  - {name: job, title: Job, unit: text}
  - {name: change, title: Change}
  - {name: failures_before, title: Failures before, unit: count}
  - {name: failures, title: Failures now, unit: count}
  - {name: median_before_ms, title: Median before, unit: ms}
  - {name: median_ms, title: Median now, unit: ms}
