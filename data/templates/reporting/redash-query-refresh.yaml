category: reporting
name: redash-query-refresh
version: "1.0.0"
title: Refresh a Redash query
description: >-
  Reruns a Redash query, so that dashboards show current data. The run does not wait for the result.
icon: refresh
tags: [redash, sql, dashboard, starts-only, untested]
documentation: https://redash.io/help/user-guide/integrations-and-api/api
variables:
  redash_url: {type: url, title: Redash, required: true, example: "https://redash.example.org"}
  api_key: {type: secret, title: API key, required: true}
  query: {type: integer, title: Query, description: The numeric ID of the query., required: true, example: 77, min: 1}
  schedule: {type: cron, title: Schedule, default: "0 */6 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{redash_url}}/api/queries/{{query}}/results"
    method: POST
    headers:
      Content-Type: application/json
      Authorization: "Key {{api_key}}"
    body: {max_age: 0, parameters: {}}
  timeout: 1m
