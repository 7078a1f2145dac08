title: "Metrics compared with the previous period"
description: "The metrics, CPU time and peak memory in which anomaly detection found a change during a period."
sql: |
  WITH changes AS (
    SELECT job_id, metric, arg_max(change, (harm = 'high', first_at)) AS change,
      arg_max(evidence, (harm = 'high', first_at)) AS evidence
    FROM measure_changes
    WHERE metric <> '' AND first_at < $until
      AND (first_at >= $since OR (first_at >= $previous AND detected_at >= $since AND detected_at < $until))
    GROUP BY job_id, metric
  ),
  successes AS (
    SELECT id, job_id, job, completed_at, cpu_ms, peak_memory_bytes FROM named_runs
    WHERE is_success AND job_id IN (SELECT job_id FROM changes)
      AND d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
  ),
  measured AS (
    SELECT job_id, job, completed_at, name AS metric, name AS title, value
    FROM successes JOIN (SELECT execution_id, name, value FROM run_metrics WHERE d >= $previous::DATE - 1) ON id = execution_id
    UNION ALL SELECT job_id, job, completed_at, 'cpu_ms', 'CPU time (s)', cpu_ms / 1000 FROM successes
    UNION ALL SELECT job_id, job, completed_at, 'peak_memory_bytes', 'Peak memory (MiB)', peak_memory_bytes / 1048576 FROM successes
  )
  SELECT arg_max(job, completed_at) AS job, title AS metric, change,
    median(value) FILTER (completed_at < $since) AS median_before, median(value) FILTER (completed_at >= $since) AS median_now,
    arg_max(value, completed_at) FILTER (change <> 'No longer reported') AS latest, any_value(evidence) AS detail
  FROM changes JOIN measured USING (job_id, metric)
  GROUP BY job_id, title, change
  ORDER BY change, 1, 2
columns:
  - {name: job, title: Job, unit: text}
  - {name: metric, title: Metric, unit: text}
  - {name: change, title: Change}
  - {name: median_before, title: Median before}
  - {name: median_now, title: Median now}
  - {name: latest, title: Last run}
  - {name: detail, title: Detail}
