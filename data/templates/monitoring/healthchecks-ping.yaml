category: monitoring
name: healthchecks-ping
version: "1.2.0"
title: Healthchecks.io ping
description: >-
  Sends a heartbeat, so that Healthchecks.io alerts you when Chronos or your outbound network is
  down.
changes: >-
  The run fails if the check does not exist or the ping was rate limited.
icon: monitor_heart
tags: [healthchecks, heartbeat, dead-man, untested]
documentation: https://healthchecks.io/docs/http_api/
variables:
  ping_url: {type: url, title: Ping server, description: The URL of a self-hosted server ends in /ping., default: "https://hc-ping.com"}
  check: {title: Check, description: The UUID of the check., required: true, example: eb095278-f28d-448d-87fb-7b75c171a6aa, pattern: "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"}
  schedule: {type: cron, title: Schedule, default: "*/5 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{ping_url}}/{{check}}"
    method: POST
    body: ping by Chronos
    headers: {Content-Type: text/plain; charset=utf-8}
  timeout: 10s
  retry_policy: {max_attempts: 3, initial_interval: 2s, max_interval: 10s}
  missed_run_policy: ignore
  success_condition: "response.body.trim() == 'OK'"
