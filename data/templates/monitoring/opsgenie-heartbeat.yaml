category: monitoring
name: opsgenie-heartbeat
version: "1.0.1"
title: Opsgenie heartbeat
description: >-
  Pings a heartbeat, so that Opsgenie opens an alert when the pings stop. The run does not check
  that the heartbeat exists. Opsgenie shuts down on 5 April 2027; use the Jira Service Management
  template after that.
changes: >-
  The description gives Opsgenie's shutdown date.
icon: emergency
tags: [opsgenie, heartbeat, dead-man, starts-only, untested]
documentation: https://docs.opsgenie.com/docs/heartbeat-api
variables:
  opsgenie_url: {type: url, title: Opsgenie, description: "https://api.eu.opsgenie.com for accounts in the EU.", default: "https://api.opsgenie.com"}
  heartbeat: {title: Heartbeat, required: true, example: chronos, pattern: "[A-Za-z0-9._-]+"}
  genie_key: {type: secret, title: API key, required: true}
  schedule: {type: cron, title: Schedule, default: "*/5 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{opsgenie_url}}/v2/heartbeats/{{heartbeat}}/ping"
    method: GET
    headers:
      Authorization: "GenieKey {{genie_key}}"
  timeout: 15s
  missed_run_policy: ignore
