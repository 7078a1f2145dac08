category: monitoring
name: http-health-check
version: "1.0.0"
title: Check an HTTP endpoint
description: >-
  Requests a URL, and fails on a timeout, an error response or an invalid certificate.
icon: health_and_safety
tags: [http, uptime]
documentation: https://developer.mozilla.org/en-US/docs/Web/HTTP/Status
variables:
  endpoint_url: {type: url, title: Address, required: true, example: "https://www.example.org/healthz"}
  patience: {type: duration, title: Timeout, default: 5s, min: 100ms, max: 5m}
  tries: {type: integer, title: Attempts before the run fails, default: 2, min: 1, max: 10}
  schedule: {type: cron, title: Schedule, default: "*/2 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{endpoint_url}}"
    method: GET
    success_codes: ["200-399"]
  timeout: "{{patience}}"
  retry_policy: {max_attempts: "{{tries}}", initial_interval: 5s, max_interval: 30s}
  missed_run_policy: ignore
