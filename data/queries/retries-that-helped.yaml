title: "Retries that helped"
description: "How often a run succeeded after a retry."
sql: |
  SELECT job_name, count(*) AS runs, count(*) FILTER (attempts > 1) AS retried,
    count(*) FILTER (attempts > 1 AND is_success) AS saved,
    round(100.0 * saved / nullif(retried, 0), 1) AS saved_percent, namespace, job
  FROM named_runs WHERE (is_success OR is_failure)
    AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY saved DESC, retried DESC, runs DESC LIMIT 50
parameters:
  - name: days
    type: integer
    default: 90
    description: "Number of days to look back"
chart:
  kind: bar
  x: job
  y: saved_percent
