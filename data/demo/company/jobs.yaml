# The jobs of Example Outfitters, a fictional online shop. They are enabled unless they say otherwise.
# A job that is listed in analytics/demo/facts.py takes its schedule from there, has synthetic
# history, and calls the node's /echo with a delay as long as its usual run in that history.
name: cache-warm
namespace: demo-shop
description: Loads the most visited product pages into the cache.
---
name: feed-poll
namespace: demo-shop
description: Fetches new product reviews.
---
name: geo-refresh
namespace: demo-shop
description: Refreshes the list of parcel lockers and their opening hours.
---
name: mail-digest
namespace: demo-shop
description: Sends back-in-stock emails.
---
name: stock-check
namespace: demo-shop
description: Marks products as sold out when the warehouse has none left.
---
# This job has no description, so that the demo's policy warns about it.
name: thumbnail-sweep
namespace: demo-shop
---
name: index-rebuild
namespace: demo-shop
description: Rebuilds the product search index.
---
name: price-feed
namespace: demo-shop
description: Uploads prices to comparison sites.
---
name: parcel-tracking
namespace: demo-shop
description: Fetches the status of parcels from the carriers.
---
name: address-check
namespace: demo-shop
description: Validates the delivery addresses of new orders.
---
name: report-build
namespace: demo-data
description: Builds the hourly sales dashboard.
---
name: traffic-rollup
namespace: demo-data
description: Aggregates the last hour of web traffic.
---
name: export-billing
namespace: demo-data
description: Exports the billing table to the data warehouse.
tags: {batch: exports}
---
name: export-catalog
namespace: demo-data
description: Exports the catalog table to the data warehouse.
tags: {batch: exports}
---
name: export-clicks
namespace: demo-data
description: Exports the clicks table to the data warehouse.
tags: {batch: exports}
---
name: export-customers
namespace: demo-data
description: Exports the customers table to the data warehouse.
tags: {batch: exports}
---
name: export-inventory
namespace: demo-data
description: Exports the inventory table to the data warehouse.
tags: {batch: exports}
---
name: export-leads
namespace: demo-data
description: Exports the leads table to the data warehouse.
tags: {batch: exports}
---
name: export-orders
namespace: demo-data
description: Exports the orders table to the data warehouse.
tags: {batch: exports}
---
name: export-partners
namespace: demo-data
description: Exports the partners table to the data warehouse.
tags: {batch: exports}
---
name: export-prices
namespace: demo-data
description: Exports the prices table to the data warehouse.
tags: {batch: exports}
---
name: export-returns
namespace: demo-data
description: Exports the returns table to the data warehouse.
tags: {batch: exports}
---
name: export-shipping
namespace: demo-data
description: Exports the shipping table to the data warehouse.
tags: {batch: exports}
---
name: export-tickets
namespace: demo-data
description: Exports the tickets table to the data warehouse.
tags: {batch: exports}
---
name: ledger-sync
namespace: demo-finance
description: Posts new bookings to the ledger.
webhook: {headers: {Authorization: "Bearer ${secret:ledger-token}"}}
---
name: payments-sync
namespace: demo-finance
description: Matches card payments with the ledger's open invoices.
webhook: {connection: payment-provider}
---
name: fraud-scoring
namespace: demo-finance
description: Scores the last hour's orders for signs of fraud.
---
name: search-reindex
namespace: demo-data
description: Rebuilds the product search index on three evenings a week.
---
name: margin-report
namespace: demo-data
description: Computes the day's margins every evening.
---
name: stock-count
namespace: demo-shop
description: Locks the stock table for six seconds. Enable it and order-totals to watch a trial.
schedule: "0,15,45 * * * * *"
webhook: {url: "{base_url}/echo?delay=6s&lock=stock", method: POST}
enabled: false
---
name: order-totals
namespace: demo-shop
description: Takes a second, unless it has to wait for the lock that stock-count holds.
schedule: "2-47/15 * * * * *"
webhook: {url: "{base_url}/echo?delay=1s&lock=stock", method: POST}
enabled: false
---
name: database-backup
namespace: demo-data
description: Dumps the shop's database on the host db1, which reports each run and its log.
schedule: "@every 24h"
dispatch: {type: heartbeat, heartbeat: {grace: 30m}}
tags: {demo-tour: failure}
---
name: orders-load
namespace: demo-data
description: Loads yesterday's orders into the warehouse. Disabled, because nodes run no commands by default.
dispatch: {type: command, command: {run: 'echo "rows=0" >> "$CHRONOS_OUTPUT"'}}
timeout: 5m
enabled: false
---
name: warehouse-vacuum
namespace: demo-data
description: Reclaims space in the warehouse. Disabled, because nodes run no commands by default.
dispatch: {type: command, command: {run: echo "vacuumdb --analyze warehouse"}}
timeout: 5m
dependencies: {depends_on: [orders-load], condition: all_complete}
enabled: false
---
name: nightly-sales
namespace: demo-data
description: Loads the day's sales into the warehouse. Unusual totals need approval to be published.
schedule: "0 1 * * *"
timeout: 7d
concurrency: allow
tags: {demo-tour: workflow}
# These inputs make the load fail on one night, and the totals unusual on another.
inputs: {outage_day: "{night_before}", unusual_day: "{last_night}"}
nodes:
  extract: {type: http, config: {url: "{base_url}/echo?delay=150ms", method: POST}}
  transform: {type: http, config: {url: "{base_url}/echo?delay=250ms", method: POST}}
  load:
    type: http
    config:
      url: "{base_url}/echo?delay=100ms&status=${{ string(run.scheduled_time).startsWith(inputs.outage_day) ? 503 : 200 }}"
      method: POST
    retry_policy: {max_attempts: 1}
  check-totals:
    type: condition
    config: {expression: "!string(run.scheduled_time).startsWith(inputs.unusual_day)"}
  review:
    type: approval
    config: {message: Revenue is 38% above the weekly average. Publish the figures anyway?}
  publish: {type: http, config: {url: "{base_url}/echo?delay=50ms", method: POST}}
edges:
  - extract -> transform
  - transform -> load
  - load -> check-totals
  - "check-totals -> publish: true"
  - "check-totals -> review: false"
  - review -> publish
---
name: confirm-order
namespace: demo-shop
description: Passes each new order on to the warehouse. The trigger new-orders starts it.
schedule: "@manually"
concurrency: allow
webhook:
  url: "{bin:demo-shop/fulfilment-api}/orders"
  method: POST
  body: '{"order": "${{ event.id }}", "event": "${{ event.type }}"}'
---
name: weekly-report
namespace: demo-shop
description: Summarizes the shop's runs of the last week.
schedule: "0 7 * * MON"
dispatch: {type: report, report: {kind: weekly, span: 7d, namespace: demo-shop}}
---
name: exchange-rates
namespace: demo-finance
description: Fetches the day's exchange rates.
schedule: "15 6 * * *"
webhook: {url: "{bin:demo-finance/rates-api-v1}/rates"}
---
name: bank-statements
namespace: demo-finance
description: Imports bank statements on the host erp1, which reports each run.
schedule: "@every 24h"
# The grace period is short, so that the job is late by the time that the demo has loaded.
dispatch: {type: heartbeat, heartbeat: {grace: 10s}}
---
name: supplier-payouts
namespace: demo-finance
description: Pays suppliers' due invoices on every bank business day.
schedule: "0 10 * * *"
timezone: Europe/Berlin
calendar: demo-bank-holidays
webhook: {url: "{base_url}/echo?delay=2s", method: POST}
