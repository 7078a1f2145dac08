title: "Cost of failures"
description: "The time spent in failed runs, and its cost."
sql: |
  SELECT job_name, count(*) AS failures, round(sum(duration_ms) / 3.6e6, 3) AS hours,
    round(sum(duration_ms) / 3.6e6 * $price_per_hour, 2) AS cost, namespace, job
  FROM named_runs WHERE is_failure
    AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY hours DESC
parameters:
  - name: price_per_hour
    type: double
    default: 1.0
    description: "Price per hour of run time, in your currency"
  - name: days
    type: integer
    default: 90
    description: "Number of days to look back"
chart:
  kind: bar
  x: job
  y: cost
