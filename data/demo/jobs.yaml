# Demo jobs. Each calls the node's own /echo, so no request leaves the machine.
# Loaded by `chronosctl demo load` or the console. Clearing the demo deletes the jobs tagged `chronos-demo: "true"`.
name: heartbeat
namespace: demo
description: A quick call every five seconds that always succeeds.
schedule: "@every 5s"
timeout: 5s
webhook: {url: "{base_url}/echo"}
tags: {chronos-demo: "true", team: platform}
enabled: true
---
name: invoice-sync
namespace: demo
description: Takes most of a second, every fifteen seconds.
schedule: "*/15 * * * * *"
timeout: 10s
webhook:
  url: "{base_url}/echo?delay=800ms"
  method: POST
  headers: {Content-Type: application/json}
  body: '{"since": "yesterday"}'
tags: {chronos-demo: "true", team: payments}
enabled: true
---
name: flaky-import
namespace: demo
description: Every third call fails, and then succeeds on a retry.
schedule: "@every 20s"
timeout: 5s
webhook: {url: "{base_url}/echo?delay=150ms&fail_every=3", method: POST}
retry_policy: {max_attempts: 3, initial_interval: 1s, max_interval: 5s, multiplier: 2.0}
tags: {chronos-demo: "true", team: data}
enabled: true
---
name: broken-webhook
namespace: demo
description: The target always returns 503, to show what a failing job looks like.
schedule: "@every 45s"
timeout: 5s
webhook: {url: "{base_url}/echo?status=503"}
retry_policy: {max_attempts: 2, initial_interval: 1s, max_interval: 1s, multiplier: 1.0}
tags: {chronos-demo: "true", team: web}
enabled: true
---
name: slow-report
namespace: demo
description: Runs longer than its timeout, once a minute.
schedule: "* * * * *"
timeout: 2s
webhook: {url: "{base_url}/echo?delay=4s"}
retry_policy: {max_attempts: 1}
tags: {chronos-demo: "true", team: reporting}
enabled: true
---
name: long-crawl
namespace: demo
description: Takes 25 seconds and is due every 10. It forbids overlap, so most runs are skipped.
schedule: "@every 10s"
timeout: 1m
concurrency: forbid
webhook: {url: "{base_url}/echo?delay=25s"}
tags: {chronos-demo: "true", team: search}
enabled: true
---
name: weekday-digest
namespace: demo
description: Weekdays at 08:30 in Berlin.
schedule: "30 8 * * 1-5"
timezone: Europe/Berlin
webhook: {url: "{base_url}/echo?delay=300ms", method: POST}
missed_run_policy: execute_one
tags: {chronos-demo: "true", team: marketing}
enabled: true
---
name: month-end-close
namespace: demo
description: Runs on the last weekday of the month, once you enable it.
schedule: "0 0 18 LW * *"
timezone: America/New_York
webhook: {url: "{base_url}/echo?delay=1s", method: POST}
tags: {chronos-demo: "true", team: finance}
enabled: false
