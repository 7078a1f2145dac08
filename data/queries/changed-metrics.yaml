title: "Metrics compared with the previous period"
description: "The metrics of jobs that ended a period at zero, or whose median changed by half. CPU time and memory count if they grew."
sql: |
  WITH successes AS (
    SELECT id, job_id, job, completed_at, cpu_ms, peak_memory_bytes FROM named_runs
    WHERE is_success AND d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
  ),
  measured AS (
    SELECT job_id, job, completed_at, name AS metric, value, NULL AS growth_min
    FROM successes JOIN (SELECT execution_id, name, value FROM run_metrics WHERE d >= $previous::DATE - 1) ON id = execution_id
    UNION ALL SELECT job_id, job, completed_at, 'CPU time (s)', cpu_ms / 1000, 5 FROM successes WHERE cpu_ms IS NOT NULL
    UNION ALL SELECT job_id, job, completed_at, 'Peak memory (MiB)', peak_memory_bytes / 1048576, 64
    FROM successes WHERE peak_memory_bytes IS NOT NULL
  ),
  medians AS (
    SELECT arg_max(job, completed_at) AS job, metric, growth_min, arg_max(value, completed_at) AS latest,
      median(value) FILTER (completed_at < $since) AS median_before, median(value) FILTER (completed_at >= $since) AS median_now,
      avg((value = 0)::INTEGER) FILTER (completed_at < $since) AS zero_share
    FROM measured GROUP BY job_id, metric, growth_min
  ),
  changes AS (
    SELECT *, CASE WHEN median_before IS NULL OR median_now IS NULL THEN NULL
      WHEN growth_min IS NOT NULL THEN if(median_now >= greatest(1.5 * median_before, median_before + growth_min), 'Rose', NULL)
      WHEN latest = 0 AND zero_share = 0 THEN 'Dropped to zero'
      WHEN zero_share BETWEEN 0.25 AND 0.75 THEN NULL
      WHEN abs(median_now - median_before) < 0.5 * least(abs(median_now), abs(median_before)) THEN NULL
      WHEN median_now < median_before THEN 'Fell'
      WHEN median_now > median_before THEN 'Rose' END AS change
    FROM medians
  )
  SELECT job, metric, change, median_before, median_now, latest
  FROM changes WHERE change IS NOT NULL
  ORDER BY change, job, metric
columns:
  - {name: job, title: Job, unit: text}
  - {name: metric, title: Metric, unit: text}
  - {name: change, title: Change}
  - {name: median_before, title: Median before}
  - {name: median_now, title: Median now}
  - {name: latest, title: Last run}
