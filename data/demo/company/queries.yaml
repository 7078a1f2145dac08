name: demo-hours-by-namespace
title: "Demo: run time by namespace"
description: "The hours that each namespace's jobs ran on each day. {note}"
namespace: demo-data
sql: |
  SELECT completed_at::DATE AS day, namespace, round(sum(duration_ms) / 3600000, 2) AS hours
  FROM executions
  WHERE namespace LIKE 'demo-%'
  GROUP BY ALL ORDER BY day, namespace
chart: {kind: line, x: day, y: hours, color: namespace}
---
name: demo-index-rebuild
title: "Demo: how long the search index takes"
description: "The median duration of index-rebuild on each day. {note}"
namespace: demo-shop
sql: |
  SELECT scheduled_time::DATE AS day, round(median(duration_ms) / 1000) AS seconds
  FROM executions
  WHERE namespace = 'demo-shop' AND job_name = 'index-rebuild' AND status = 'success'
  GROUP BY ALL ORDER BY day
chart: {kind: line, x: day, y: seconds}
