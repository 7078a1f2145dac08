category: monitoring
name: alertmanager-heartbeat
version: "1.0.0"
title: Alertmanager heartbeat
description: >-
  Sends an alert that always fires, so that a dead man's switch can detect when Chronos or
  Alertmanager is down. The run does not wait for the alert to be delivered.
icon: notifications_active
tags: [prometheus, alertmanager, dead-man, starts-only, untested]
documentation: https://github.com/prometheus/alertmanager/blob/main/api/v2/openapi.yaml
variables:
  alertmanager_url: {type: url, title: Alertmanager, required: true, example: "http://alertmanager.example.org:9093"}
  alertname: {title: Alert name, default: ChronosWatchdog, pattern: "[A-Za-z_][A-Za-z0-9_]*"}
  severity: {title: Severity, default: none}
  schedule: {type: cron, title: Schedule, default: "*/1 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{alertmanager_url}}/api/v2/alerts"
    method: POST
    headers: {Content-Type: application/json}
    body:
      - labels: {alertname: "{{alertname}}", severity: "{{severity}}", source: chronos}
        annotations: {summary: Chronos is alive and reaches Alertmanager}
  timeout: 10s
  missed_run_policy: ignore
