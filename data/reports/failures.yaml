title: Failures
description: Failed runs by cause, host, status code and job, with their first and last occurrence.
queries:
  - {query: failure-totals, show: figures}
  - {query: failures-by-day, title: Worst jobs, show: chart}
  - query: failures-by-job
    title: Worst jobs
    text: The jobs with the most failures come first.
    table: jobs
    limit: 50
  - {query: failures-by-cause, title: By cause, table: by_cause, limit: 50}
  - {query: failures-by-host, title: By host, table: by_host, limit: 50}
  - {query: failures-by-status-code, title: By status, table: by_status_code, limit: 50}
