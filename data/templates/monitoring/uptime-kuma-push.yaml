category: monitoring
name: uptime-kuma-push
version: "1.1.0"
title: Uptime Kuma push
description: >-
  Sends a heartbeat to a push monitor, so that Uptime Kuma alerts you when the heartbeats stop.
changes: >-
  The run fails unless Uptime Kuma confirms the heartbeat.
icon: speed
tags: [uptime-kuma, heartbeat, dead-man, untested]
documentation: https://github.com/louislam/uptime-kuma/wiki/Monitor-Types
variables:
  kuma_url: {type: url, title: Uptime Kuma, required: true, example: "https://status.example.org"}
  push_code: {title: Push code, description: The last part of the monitor's push URL., required: true, example: Zk2nXq7Rf1, pattern: "[A-Za-z0-9]+"}
  message: {title: Message, default: OK}
  schedule: {type: cron, title: Schedule, default: "*/1 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{kuma_url}}/api/push/{{push_code}}?status=up&msg={{message}}"
    method: GET
  timeout: 10s
  missed_run_policy: ignore
  success_condition: "response.json.ok"
