# The resources of Example Outfitters, a fictional online shop. Each comes after those it refers to.
# The loader replaces words in braces: with the node's URL, a request bin's URL or a random secret.
kind: team
name: demo-storefront
title: Storefront (demo)
namespaces: [demo-shop]
---
kind: team
name: demo-analytics
title: Analytics (demo)
namespaces: [demo-data]
---
kind: team
name: demo-accounting
title: Accounting (demo)
namespaces: [demo-finance]
---
kind: namespace
name: demo-shop
title: Online shop (demo)
description: "{note}"
owner: demo-storefront
quotas: {max_jobs: 25, max_executions_per_minute: 600}
---
kind: namespace
name: demo-data
title: Data warehouse (demo)
description: "{note}"
owner: demo-analytics
quotas: {max_jobs: 30, max_concurrent_jobs: 40}
---
kind: namespace
name: demo-finance
title: Finance (demo)
description: "{note}"
owner: demo-accounting
quotas: {max_jobs: 15}
---
kind: secret
name: ledger-token
namespace: demo-finance
description: The token for the ledger's API. Its value is random.
value: "{random}"
---
kind: connection
name: payment-provider
namespace: demo-finance
url: "{base_url}"
auth: bearer
password: "{random}"
---
kind: bin
name: alerts-inbox
namespace: demo-data
description: Receives the demo's alerts, in place of a chat or a pager.
keep: 100
---
kind: bin
name: fulfilment-api
namespace: demo-shop
description: Receives confirmed orders, in place of the warehouse's API.
answers:
  - {status: 202, headers: {Content-Type: application/json}, body: '{"status": "queued"}'}
keep: 100
---
kind: bin
name: status-page
namespace: demo-finance
description: Receives the events of finance jobs, in place of a status page.
keep: 100
---
kind: bin
name: rates-api-v1
namespace: demo-finance
description: Stands in for an API that its provider has shut down.
answers:
  - status: 410
    headers: {Content-Type: application/json}
    body: '{"message": "Version 1 of the rates API has been shut down. Use version 2."}'
keep: 100
---
kind: channel
name: on-call
namespace: demo-data
description: Delivers to the request bin alerts-inbox on this node.
address: "{bin:demo-data/alerts-inbox}"
---
kind: rule
name: company-failures
namespace: demo-data
"on": [failed, missed]
jobs: [demo-shop/*, demo-data/*, demo-finance/*]
namespaces: [demo-shop, demo-data, demo-finance]
channels: [on-call]
runbook: https://wiki.example.com/on-call
---
kind: subscription
name: status-page
namespace: demo-finance
event_types: [chronos.job.*]
url: "{bin:demo-finance/status-page}"
---
kind: trigger
name: new-orders
namespace: demo-shop
description: The storefront calls this webhook for every order. Test orders are ignored.
job: confirm-order
webhook: token
secret: "{random}"
filter: "!has(event.data.test)"
---
kind: rate
name: demo-services
description: "The shop's and finance's jobs run in small containers. {note}"
jobs: [demo-shop/*, demo-finance/*]
service: aws/fargate
cpus: 4
memory: 8192
---
kind: rate
name: demo-warehouse
description: "The data warehouse's jobs run in large containers. {note}"
jobs: [demo-data/*]
service: aws/fargate
cpus: 16
memory: 65536
---
kind: budget
name: demo-company
description: "{note}"
amount: 200
namespaces: [demo-shop, demo-data, demo-finance]
---
kind: policy
id: demo-descriptions
name: Demo jobs have a description
description: "{note}"
type: job
action: warn
severity: warning
namespaces: [demo-shop, demo-data, demo-finance]
rules:
  - name: described
    condition: {field: description, operator: is_not_empty}
    message: Describe what the job does, so that the engineer on call can judge a failure.
---
# Disabled, because a backup covers the whole cluster and needs a folder that the node allows.
kind: backup
name: demo-nightly
description: "An example, which is disabled and has written nothing. {note}"
place: /var/backups/chronos-demo
every: 24h
enabled: false
---
kind: query
name: demo-hours-by-namespace
title: "Demo: run time by namespace"
description: "The hours that each namespace's jobs ran on each day. {note}"
namespace: demo-data
sql: |
  SELECT completed_at::DATE AS day, namespace, round(sum(duration_ms) / 3600000, 2) AS hours
  FROM runs
  WHERE namespace LIKE 'demo-%'
  GROUP BY ALL ORDER BY day, namespace
chart: {kind: line, x: day, y: hours, color: namespace}
---
kind: query
name: demo-index-rebuild
title: "Demo: how long the search index takes"
description: "The median duration of index-rebuild on each day. {note}"
namespace: demo-shop
sql: |
  SELECT scheduled_time::DATE AS day, round(median(duration_ms) / 1000) AS seconds
  FROM runs
  WHERE namespace = 'demo-shop' AND job_name = 'index-rebuild' AND is_success
  GROUP BY ALL ORDER BY day
chart: {kind: line, x: day, y: seconds}
---
kind: report
name: demo-data-platform
namespace: demo-data
title: "Demo: data platform"
description: "Run time, failures and the slowest jobs. {note}"
queries:
  - {query: weekly-totals, show: figures}
  - demo-hours-by-namespace
  - {query: failures-by-job, limit: 10}
