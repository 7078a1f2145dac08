title: "Last success of each job"
description: "When each job last succeeded, oldest first."
sql: |
  SELECT job_name, max(scheduled_time) FILTER (is_success) AS last_success,
    max(scheduled_time) AS last_run, count(*) FILTER (is_failure) AS failures, namespace, job
  FROM named_runs WHERE d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY last_success NULLS FIRST
parameters:
  - name: days
    type: integer
    default: 90
    description: "Number of days to look back"
