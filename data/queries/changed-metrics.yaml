title: "Metrics compared with the previous period"
description: "The metrics of jobs that ended a period at zero, or whose median changed by half, unless chance explains that. CPU time and memory count if they grew."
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
  periods AS (
    SELECT job_id, metric, growth_min, completed_at >= $since AS is_current, arg_max(job, completed_at) AS job,
      arg_max(value, completed_at) AS latest, count(*) AS ran, median(value) AS middle, avg((value = 0)::INTEGER) AS zero_share,
      avg(asinh(value)) AS level, var_samp(asinh(value)) / ran AS level_variance,
      -- As in anomaly detection, a small count that varies is sometimes zero.
      bool_and(value = round(value)) AND avg(value) BETWEEN 0 AND 10 AND avg(value) < 4 * stddev_pop(least(abs(value), 1e4)) AS is_small_count
    FROM measured GROUP BY job_id, metric, growth_min, is_current
  ),
  -- The detectors know a longer history and its weekly pattern, so they can confirm a change in fewer runs.
  detected AS (
    SELECT DISTINCT job_id, true AS is_detected,
      CASE metric WHEN 'cpu_ms' THEN 'CPU time (s)' WHEN 'peak_memory_bytes' THEN 'Peak memory (MiB)' ELSE metric END AS metric
    FROM anomalies WHERE last_at >= $since AND first_at < $until
  ),
  pairs AS (
    SELECT new.job, metric, new.growth_min, new.latest, old.middle AS median_before, new.middle AS median_now,
      old.zero_share, old.is_small_count,
      coalesce(is_detected OR least(old.ran, new.ran) >= 3
        AND abs(new.level - old.level) >= (3 + 7 / least(old.ran, new.ran)) * sqrt(old.level_variance + new.level_variance), false) AS is_beyond_chance
    FROM (FROM periods WHERE is_current) AS new JOIN (FROM periods WHERE NOT is_current) AS old USING (job_id, metric)
    LEFT JOIN detected USING (job_id, metric)
  ),
  changes AS (
    SELECT *, CASE
      WHEN growth_min IS NULL AND latest = 0 AND zero_share = 0 AND (is_beyond_chance OR NOT is_small_count) THEN 'Dropped to zero'
      WHEN NOT is_beyond_chance THEN NULL
      WHEN growth_min IS NOT NULL THEN if(median_now >= greatest(1.5 * median_before, median_before + growth_min), 'Rose', NULL)
      WHEN zero_share BETWEEN 0.25 AND 0.75 THEN NULL
      WHEN abs(median_now - median_before) < 0.5 * least(abs(median_now), abs(median_before)) THEN NULL
      WHEN median_now < median_before THEN 'Fell'
      WHEN median_now > median_before THEN 'Rose' END AS change
    FROM pairs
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
