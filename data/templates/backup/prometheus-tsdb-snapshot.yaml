category: backup
name: prometheus-tsdb-snapshot
version: "1.1.0"
title: Prometheus TSDB snapshot
description: >-
  Writes a snapshot of all data to the Prometheus data directory, from which another program can
  copy it. Prometheus must run with --web.enable-admin-api.
changes: >-
  The run fails unless Prometheus confirms the snapshot.
icon: monitoring
tags: [prometheus, snapshot, tsdb, untested]
documentation: https://prometheus.io/docs/prometheus/latest/querying/api/#snapshot
variables:
  prometheus_url: {type: url, title: Prometheus, required: true, example: "http://prometheus.example.org:9090"}
  skip_head: {type: boolean, title: Skip the newest data, description: Skips data that is not yet written to blocks., default: false}
  schedule: {type: cron, title: Schedule, default: "0 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{prometheus_url}}/api/v1/admin/tsdb/snapshot?skip_head={{skip_head}}"
    method: POST
  timeout: 10m
  success_condition: "response.json.status == 'success'"
