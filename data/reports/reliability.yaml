title: Reliability
description: Success rates against an objective (SLO), by day and by job, and the error budget.
queries:
  - {query: error-budget, show: figures}
  - query: error-budget-by-day
    title: Error budget
    text: The budget is the number of failed and missed runs that the objective allows.
    table: days
  - query: error-budget-by-job
    title: Jobs
    text: Each job has its own budget, in proportion to its runs.
    table: jobs
    limit: 100000
