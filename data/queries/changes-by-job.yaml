title: "Changes since the previous period"
description: "The jobs whose failures or durations changed by more than chance explains, and those that began or stopped running."
sql: |
  -- As in anomaly detection, manual runs, reruns and backfills are left out.
  WITH periods AS (
    SELECT job_id, completed_at >= $since AS is_current, arg_max(job, completed_at) AS job, count(*) AS ran,
      count(*) FILTER (is_failure) AS failures,
      coalesce(median(duration_ms) FILTER (is_success), median(duration_ms)) AS median_ms,
      coalesce(1.4826 * mad(duration_ms) FILTER (is_success), 1.4826 * mad(duration_ms)) AS deviation_ms
    FROM named_runs
    WHERE (is_success OR is_failure) AND trigger IN ('schedule', 'event', 'workflow')
      AND d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
    GROUP BY job_id, is_current
  ),
  pairs AS (
    SELECT job_id, old, new, new.failures / new.ran AS rate, old.failures / old.ran AS rate_before,
      if(rate > rate_before, new, old) AS worse, old.ran + new.ran AS total, old.failures + new.failures AS failed
    FROM (FROM periods WHERE is_current) AS new FULL JOIN (FROM periods WHERE NOT is_current) AS old USING (job_id)
  ),
  -- Fisher's exact test: the chance that the worse period has so many of the failures. Further terms are negligible.
  chances AS (
    SELECT job_id, sum(exp(
      lgamma(failed + 1) - lgamma(k + 1) - lgamma(failed - k + 1)
      + lgamma(total - failed + 1) - lgamma(worse.ran - k + 1) - lgamma(total - failed - worse.ran + k + 1)
      - lgamma(total + 1) + lgamma(worse.ran + 1) + lgamma(total - worse.ran + 1)
    )) AS chance
    FROM (
      SELECT *, unnest(generate_series(worse.failures, least(failed, worse.ran, worse.failures + 50))) AS k
      FROM pairs WHERE greatest(rate, rate_before) >= 2 * least(rate, rate_before) AND failed > 0
    )
    GROUP BY job_id
  ),
  -- A change that began late in the previous period may have been confirmed only in this one.
  detected AS (
    SELECT job_id, list(type) AS types FROM measure_changes
    WHERE first_at < $until AND (first_at >= $since OR (first_at >= $previous AND detected_at >= $since AND detected_at < $until))
    GROUP BY job_id
  ),
  edited AS (
    SELECT job_id, list(change) AS edits FROM job_versions WHERE recorded_at >= $previous AND recorded_at < $until GROUP BY job_id
  ),
  tests AS (
    SELECT *, chance <= 0.002 OR (chance IS NOT NULL AND rate > rate_before AND list_contains(types, 'failures')) AS has_new_rate,
      new.ran <= (epoch($until::TIMESTAMPTZ) - epoch($since::TIMESTAMPTZ)) / 86400 + 1 AS is_at_most_daily,
      -- A plain shift needs no anomaly, because detection may be off.
      least(old.ran, new.ran) >= 3 AND abs(new.median_ms - old.median_ms)
        >= greatest(1000, 0.5 * least(old.median_ms, new.median_ms), 4.5 * greatest(old.deviation_ms, new.deviation_ms)) AS has_shifted
    FROM pairs LEFT JOIN chances USING (job_id) LEFT JOIN detected USING (job_id) LEFT JOIN edited USING (job_id)
  ),
  changes AS (
    SELECT coalesce(new.job, old.job) AS job, old.failures AS failures_before, new.failures AS failures,
      old.median_ms AS median_before_ms, new.median_ms AS median_ms,
      -- A rare job, such as a monthly one, often has no run in a period.
      CASE WHEN old.ran IS NULL THEN if(new.ran >= 5 OR list_has_any(edits, ['created', 'enabled']), 'Started running', NULL)
        WHEN new.ran IS NULL THEN if(old.ran >= 5 OR list_has_any(edits, ['disabled', 'deleted']), 'Stopped running', NULL)
        WHEN has_new_rate AND rate > rate_before THEN if(old.failures = 0, 'Started failing', 'Fails more often')
        WHEN has_new_rate THEN if(new.failures = 0, 'Stopped failing', 'Fails less often')
        WHEN list_contains(types, 'slowdown') THEN 'Slower'
        WHEN list_contains(types, 'speedup') THEN 'Faster'
        WHEN has_shifted THEN if(new.median_ms > old.median_ms, 'Slower', 'Faster')
        WHEN is_at_most_daily AND old.failures = 0 AND new.failures > 0
          THEN if(new.failures = 1, 'Failed once', format('Failed {} times', new.failures)) END AS change
    FROM tests
  )
  SELECT job, change, failures_before, failures, median_before_ms, median_ms
  FROM changes WHERE change IS NOT NULL AND EXISTS (FROM periods WHERE NOT is_current)
  ORDER BY list_position(
    ['Started failing', 'Fails more often', 'Stopped running', 'Slower', 'Failed', 'Stopped failing', 'Fails less often', 'Faster', 'Started running'],
    if(starts_with(change, 'Failed'), 'Failed', change)
  ), failures DESC, job
columns:
  - {name: job, title: Job, unit: text}
  - {name: change, title: Change}
  - {name: failures_before, title: Failures before, unit: count}
  - {name: failures, title: Failures now, unit: count}
  - {name: median_before_ms, title: Median before, unit: ms}
  - {name: median_ms, title: Median now, unit: ms}
