title: "Failures last night"
description: "Runs that failed in recent hours, newest first."
sql: |
  SELECT scheduled_time, namespace, job_name, status_code, attempts, coalesce(nullif(error, ''), reason) AS why
  FROM executions
  WHERE status = 'failed' AND d >= (now()::TIMESTAMP - to_hours($hours))::DATE
    AND scheduled_time > now()::TIMESTAMP - to_hours($hours)
  ORDER BY scheduled_time DESC
parameters:
  - name: hours
    type: integer
    default: 24
    description: "Number of hours to look back"
