category: reporting
name: grafana-report
version: "1.1.0"
title: Send a Grafana report
description: >-
  Starts sending a report by email, in Grafana Enterprise or Grafana Cloud. The run does not wait
  for the result.
changes: >-
  The form explains that addresses replace the report's recipients.
icon: summarize
tags: [grafana, report, mail, starts-only, untested]
documentation: https://grafana.com/docs/grafana/latest/developers/http_api/reporting/#send-a-report
variables:
  grafana_url: {type: url, title: Grafana, required: true, example: "https://grafana.example.org"}
  token: {type: secret, title: Service account token, required: true}
  report: {title: Report, description: The numeric ID of the report., required: true, example: "4", pattern: "[0-9]+"}
  emails: {title: To, description: "Comma-separated addresses, which replace the report's recipients.", default: ""}
  use_own: {type: boolean, title: Use the report's recipients, description: Turn this off if you enter addresses., default: true}
  schedule: {type: cron, title: Schedule, default: "0 8 * * 1"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{grafana_url}}/api/reports/email"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body: {id: "{{report}}", emails: "{{emails}}", useEmailsFromReport: "{{use_own}}"}
  timeout: 5m
  retry_policy: {max_attempts: 2, initial_interval: 1m, max_interval: 5m}
