category: monitoring
name: grafana-annotation
version: "1.1.0"
title: Grafana annotation
description: >-
  Adds an annotation to Grafana dashboards, for example to mark the start of nightly processing.
changes: >-
  The run fails unless Grafana returns the ID of the annotation.
icon: insert_chart
tags: [grafana, annotation, untested]
documentation: https://grafana.com/docs/grafana/latest/developers/http_api/annotations/
variables:
  grafana_url: {type: url, title: Grafana, required: true, example: "https://grafana.example.org"}
  token: {type: secret, title: Service account token, required: true}
  text: {title: Text, required: true, example: Nightly processing starts}
  tag: {title: Tag, default: chronos}
  schedule: {type: cron, title: Schedule, default: "0 6 * * 1-5"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{grafana_url}}/api/annotations"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body: {text: "{{text}}", tags: [chronos, "{{tag}}"]}
  timeout: 15s
  missed_run_policy: ignore
  success_condition: "has(response.json.id)"
