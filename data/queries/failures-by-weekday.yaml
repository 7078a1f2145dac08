title: "Failures by weekday"
description: "The number of failed runs on each day of the week."
sql: |
  SELECT isodow(scheduled_time) AS iso_day, dayname(scheduled_time) AS weekday,
    count(*) FILTER (is_failure) AS failures, count(*) AS runs
  FROM runs WHERE (is_success OR is_failure)
    AND d >= current_date - $days AND completed_at >= current_date - $days
  GROUP BY ALL ORDER BY iso_day
parameters:
  - name: days
    type: integer
    default: 90
    description: "Number of days to look back"
chart:
  kind: bar
  x: weekday
  y: failures
