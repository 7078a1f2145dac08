title: Capacity
description: Load by hour, the busiest minutes, peak concurrency and growth.
queries:
  - {query: load-totals, show: figures}
  - query: load-by-hour
    title: Load by hour
    text: Hours are in the report's time zone.
    table: hours
  - query: load-by-minute
    title: Busiest minutes
    text: When many runs are due in the same minute, the lateness shows whether that causes delays.
    table: minutes
  - {query: peak-concurrency, title: Concurrent runs, table: concurrency}
  - query: load-by-day
    title: Growth
    text: A trend needs at least three full days.
    table: days
