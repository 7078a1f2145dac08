category: notification
name: pagerduty-event
version: "1.0.0"
title: PagerDuty event
description: >-
  Triggers, acknowledges or resolves a PagerDuty incident, for example as a weekly paging test. The
  run does not wait for the result.
icon: campaign
tags: [pagerduty, on-call, incident, starts-only, untested]
documentation: https://developer.pagerduty.com/docs/send-alert-event
variables:
  events_url: {type: url, title: Events API, description: "https://events.eu.pagerduty.com for accounts in the EU.", default: "https://events.pagerduty.com"}
  routing_key: {type: secret, title: Integration key, description: 32 characters., required: true, min: 32, max: 32, example: 0123456789abcdef0123456789abcdef}
  action: {type: enum, title: Action, choices: [trigger, acknowledge, resolve], default: trigger}
  dedup_key: {title: Deduplication key, description: Events with the same key belong to one incident., default: chronos-alarm-test, max: 255}
  summary: {title: Summary, required: true, example: Weekly paging test, max: 1024}
  source: {title: Source, default: chronos}
  severity: {type: enum, title: Severity, choices: [critical, error, warning, info], default: info}
  schedule: {type: cron, title: Schedule, default: "0 8 * * 1"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{events_url}}/v2/enqueue"
    method: POST
    headers: {Content-Type: application/json}
    body:
      routing_key: "{{routing_key}}"
      event_action: "{{action}}"
      dedup_key: "{{dedup_key}}"
      payload: {summary: "{{summary}}", source: "{{source}}", severity: "{{severity}}"}
    success_codes: [202]
  timeout: 15s
  missed_run_policy: ignore
