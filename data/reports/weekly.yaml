title: Weekly operations
description: What needs action, what changed since the previous period, and what ran.
whole_days: true
queries:
  - {query: weekly-totals, show: figures}
  - query: runs-by-day
    title: Day by day
    text: A run belongs to the day on which it ended.
    table: days
  - query: runs-by-job
    title: Jobs
    text: The jobs with the most failures come first.
    table: jobs
    limit: 25
  # Scripts index the sections of the JSON result, so add new ones at the end.
  - {query: needs-action, title: Needs action, table: needs_action, limit: 25, leading: true}
  - {query: changes-by-job, title: What changed, table: changes, limit: 25, leading: true}
  - {query: changed-metrics, title: Metrics that changed, table: metrics, limit: 25, leading: true}
