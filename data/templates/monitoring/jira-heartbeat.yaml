category: monitoring
name: jira-heartbeat
version: "1.0.0"
title: Jira Service Management heartbeat
description: >-
  Pings a heartbeat, so that Jira Service Management opens an alert when the pings stop. The run
  does not wait for the ping to be processed.
icon: emergency
tags: [jira, atlassian, heartbeat, dead-man, starts-only, untested, unconfirmed]
documentation: https://developer.atlassian.com/cloud/jira/service-desk-ops/rest/v2/api-group-heartbeats/
variables:
  cloud: {title: Site, description: "The cloudId, from https://<site>.atlassian.net/_edge/tenant_info", required: true, example: 35273b54-3f06-40d2-880f-dd28cf8daafa, pattern: "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"}
  team: {title: Team, description: "The UUID at the end of the URL of the team's operations page.", required: true, example: 4b26961a-a837-49d2-a1fe-0973013e3c3b, pattern: "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"}
  heartbeat: {title: Heartbeat, required: true, example: chronos}
  email: {title: Account email address, required: true, example: ops@example.org}
  api_token: {type: secret, title: API token, required: true}
  schedule: {type: cron, title: Schedule, default: "*/5 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.atlassian.com/jsm/ops/api/{{cloud}}/v1/teams/{{team}}/heartbeats/ping?name={{heartbeat}}"
    method: GET
    headers: {Accept: application/json}
    auth: {type: basic, username: "{{email}}", password: "{{api_token}}"}
  timeout: 15s
  missed_run_policy: ignore
