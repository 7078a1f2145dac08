title: "Jobs that need action"
description: "The jobs that were still failing or missing runs at the end of a period, after a loss in it or the one before, and open anomalies that do harm."
sql: |
  WITH losses AS (
    SELECT job_id, job, scheduled_time, completed_at, is_failure, missed, coalesce(cause_line, nullif(error, ''), reason) AS why
    FROM named_runs WHERE (is_failure OR missed > 0) AND d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
  ),
  successes AS (
    SELECT job_id, max(completed_at) AS latest, max(scheduled_time) AS latest_fire FROM runs
    WHERE is_success AND job_id IN (SELECT job_id FROM losses) AND d >= $previous::DATE - 1 AND completed_at >= $previous AND completed_at < $until
    GROUP BY job_id
  ),
  streaks AS (
    SELECT job_id, arg_max(job, completed_at) AS job, min(completed_at) AS since, arg_max(why, completed_at) AS detail,
      count(*) FILTER (is_failure) AS failures, sum(missed)::BIGINT AS misses, bool_and(latest IS NULL) AS is_longer
    FROM losses LEFT JOIN successes USING (job_id)
    -- The success of an earlier fire time, as in a backfill, ends no streak.
    WHERE latest IS NULL OR completed_at > latest OR scheduled_time > latest_fire
    GROUP BY job_id
  ),
  problems AS (
    SELECT 1 AS rank, job_id, job, failures + misses AS size, since, detail, concat_ws(', ',
      CASE failures WHEN 0 THEN NULL WHEN 1 THEN 'Its last run failed'
        ELSE format('Failed {}{:,} times in a row', if(is_longer, 'at least ', ''), failures) END,
      if(misses > 0, format('{} {:,} {}', if(failures > 0, 'missed', 'Missed'), misses, if(misses = 1, 'run', 'runs')), NULL)
    ) AS problem
    FROM streaks
    UNION ALL BY NAME
    SELECT if(harm = 'high', 2, 3) AS rank, job_id, coalesce(present_name, job) AS job, score AS size, first_at AS since, evidence AS detail,
      CASE WHEN type = 'slowdown' THEN 'Slower than it used to be'
        WHEN change = 'No longer reported' THEN 'A metric is no longer reported'
        WHEN change = 'Stopped moving' THEN 'A metric has stopped moving'
        WHEN change = 'Dropped to zero' THEN 'A metric dropped to zero'
        WHEN type = 'metric' THEN 'Unusual metric'
        ELSE 'Unusual runs' END AS problem
    FROM anomalies LEFT JOIN (SELECT id, change FROM measure_changes) USING (id) LEFT JOIN (
      SELECT job_id, arg_max(namespace || '/' || job_name, raft_index) AS present_name FROM job_versions GROUP BY job_id
    ) USING (job_id)
    WHERE state = 'open' AND harm <> 'low' AND type <> 'speedup' AND first_at < $until AND (last_at >= $since OR type IN ('slowdown', 'metric'))
      AND job_id NOT IN (SELECT job_id FROM streaks)
    QUALIFY row_number() OVER (PARTITION BY job_id ORDER BY least(last_at, $until)::DATE DESC, harm = 'high' DESC, type = 'metric' DESC, type = 'slowdown' DESC, score DESC, id) = 1
  )
  SELECT job, problem, since, left(detail, 200) AS detail,
    format('{:,} {} action.', count(*) OVER (), if(count(*) OVER () = 1, 'job needs', 'jobs need')) AS summary
  FROM problems
  WHERE job_id NOT IN (
    SELECT job_id FROM job_versions WHERE change IN ('created', 'deleted')
    GROUP BY job_id HAVING arg_max(change, raft_index) = 'deleted'
  )
  ORDER BY rank, size DESC, job
columns:
  - {name: job, title: Job, unit: text}
  - {name: problem, title: Problem}
  - {name: since, title: Since}
  - {name: detail, title: Detail}
  - {name: summary, unit: summary}
