title: Costs
description: What the runs cost, by day, by job and by namespace.
period: month
queries:
  - {query: cost-totals, show: figures}
  - {query: cost-by-day, title: Cost by day, show: chart}
  - {query: cost-by-job, title: Jobs, table: jobs, limit: 200, width: 7}
  - {query: cost-by-namespace, title: Namespaces, table: namespaces, limit: 200, width: 5}
