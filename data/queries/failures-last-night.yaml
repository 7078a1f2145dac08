title: "Failures last night"
description: "Runs that failed in recent hours, newest first."
sql: |
  SELECT scheduled_time, namespace, job_name, status_code, attempts, cause_line AS why
  FROM named_runs
  WHERE is_failure AND d >= (now() - to_hours($hours))::DATE
    AND completed_at > now() - to_hours($hours)
  ORDER BY scheduled_time DESC
parameters:
  - name: hours
    type: integer
    default: 24
    description: "Number of hours to look back"
