title: "Flapping jobs"
description: "Jobs that go from success to failure and back most often."
sql: |
  WITH turns AS (
    SELECT job_id, namespace, job_name, job, scheduled_time, is_success,
      lag(is_success) OVER (PARTITION BY job_id ORDER BY scheduled_time) AS before
    FROM named_runs WHERE (is_success OR is_failure)
      AND d >= current_date - $days AND completed_at >= current_date - $days)
  SELECT job_name, count(*) AS runs, count(*) FILTER (is_success <> before) AS turns, namespace, job
  FROM turns GROUP BY ALL HAVING turns > 0 ORDER BY turns DESC LIMIT 20
parameters:
  - name: days
    type: integer
    default: 30
    description: "Number of days to look back"
chart:
  kind: bar
  x: job
  y: turns
