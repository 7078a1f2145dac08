title: "Metrics compared with the previous period"
description: "The metrics with an anomaly during a period, or whose median changed by half. CPU time and memory count if they grew."
sql: |
  WITH detected AS (
    SELECT job_id, metric, arg_max(change, (harm = 'high', first_at)) AS detected_change,
      arg_max(evidence, (harm = 'high', first_at)) AS detail
    FROM measure_changes
    WHERE metric <> '' AND first_at < $until
      AND (first_at >= $since OR (first_at >= $previous AND detected_at >= $since AND detected_at < $until))
    GROUP BY job_id, metric
  ),
  successes AS (
    SELECT id, job_id, job, completed_at, cpu_ms, peak_memory_bytes FROM named_runs
    WHERE is_success AND d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
  ),
  measured AS (
    SELECT job_id, job, completed_at, name AS metric, name AS title, value, NULL AS growth_min
    FROM successes JOIN (SELECT execution_id, name, value FROM run_metrics WHERE d >= $previous::DATE - 1) ON id = execution_id
    UNION ALL SELECT job_id, job, completed_at, 'cpu_ms', 'CPU time (s)', cpu_ms / 1000, 5 FROM successes WHERE cpu_ms IS NOT NULL
    UNION ALL SELECT job_id, job, completed_at, 'peak_memory_bytes', 'Peak memory (MiB)', peak_memory_bytes / 1048576, 64
    FROM successes WHERE peak_memory_bytes IS NOT NULL
  ),
  periods AS (
    SELECT job_id, metric, title, growth_min, completed_at >= $since AS is_current, arg_max(job, completed_at) AS job,
      count(*) AS runs, median(value) AS middle, 1.4826 * mad(value) AS deviation, arg_max(value, completed_at) AS latest,
      bool_or(value = 0) AS has_zero, bool_and(value % 1 = 0) AND median(value) < 10 AND min(value) < max(value) AS is_random_count
    FROM measured GROUP BY job_id, metric, title, growth_min, is_current
  ),
  pairs AS (
    SELECT *, abs(new.middle - old.middle) AS distance,
      -- Fewer than three runs cannot show how much a measure varies, so they must differ by a factor of four.
      distance >= if(least(old.runs, new.runs) < 3, 3, 0.5) * least(abs(new.middle), abs(old.middle))
        AND distance > 4.5 * greatest(old.deviation, new.deviation)
        AND distance >= coalesce(growth_min, if(old.is_random_count, 5, 0)) AS has_shifted
    FROM (SELECT job_id, metric, title, growth_min, periods AS new FROM periods WHERE is_current)
      FULL JOIN (SELECT job_id, metric, title, periods AS old FROM periods WHERE NOT is_current) USING (job_id, metric, title)
      LEFT JOIN detected USING (job_id, metric)
  ),
  -- A plain shift needs no anomaly, because detection may be off, and it records no good news.
  changes AS (
    SELECT *, CASE WHEN detected_change IS NOT NULL THEN detected_change
      WHEN growth_min IS NULL AND new.latest = 0 AND NOT (old.has_zero OR old.is_random_count) THEN 'Dropped to zero'
      WHEN has_shifted AND new.middle > old.middle THEN 'Rose'
      WHEN has_shifted AND growth_min IS NULL THEN 'Fell' END AS change
    FROM pairs
  )
  SELECT coalesce(new.job, old.job) AS job, title AS metric, change, old.middle AS median_before, new.middle AS median_now,
    if(change = 'No longer reported', NULL, coalesce(new.latest, old.latest)) AS latest, detail
  FROM changes WHERE change IS NOT NULL
  ORDER BY change, 1, 2
columns:
  - {name: job, title: Job, unit: text}
  - {name: metric, title: Metric, unit: text}
  - {name: change, title: Change}
  - {name: median_before, title: Median before}
  - {name: median_now, title: Median now}
  - {name: latest, title: Last run}
  - {name: detail, title: Detail}
