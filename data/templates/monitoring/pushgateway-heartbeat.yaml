category: monitoring
name: pushgateway-heartbeat
version: "1.0.0"
title: Pushgateway heartbeat
description: >-
  Pushes a metric to a Prometheus Pushgateway, so that you can alert when push_time_seconds is too
  old. The run fails if the Pushgateway rejects the metric.
icon: upload
tags: [prometheus, pushgateway, metrics, untested]
documentation: https://github.com/prometheus/pushgateway#use-it
variables:
  pushgateway_url: {type: url, title: Pushgateway, required: true, example: "http://pushgateway.example.org:9091"}
  group: {title: Job label, default: chronos, pattern: "[A-Za-z0-9_.-]+"}
  instance: {title: Instance label, default: cluster, pattern: "[A-Za-z0-9_.-]+"}
  metric: {title: Metric, default: chronos_heartbeat, pattern: "[a-zA-Z_:][a-zA-Z0-9_:]*"}
  schedule: {type: cron, title: Schedule, default: "*/1 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{pushgateway_url}}/metrics/job/{{group}}/instance/{{instance}}"
    method: POST
    headers: {Content-Type: text/plain; version=0.0.4}
    body: |
      # TYPE {{metric}} gauge
      {{metric}} 1
  timeout: 10s
  missed_run_policy: ignore
