title: "Success rate by job"
description: "The share of runs that succeeded, the worst first."
sql: |
  SELECT job_name, sum(evaluated)::BIGINT AS runs,
    round(100.0 * count(*) FILTER (is_success) / sum(evaluated), 2) AS success_percent, namespace, job
  FROM named_runs WHERE evaluated > 0
    AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY success_percent, runs DESC
parameters:
  - name: days
    type: integer
    default: 30
    description: "Number of days to look back"
chart:
  kind: bar
  x: job
  y: success_percent
