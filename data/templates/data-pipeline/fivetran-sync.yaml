category: data-pipeline
name: fivetran-sync
version: "1.0.0"
title: Fivetran sync
description: >-
  Starts the sync of a Fivetran connection whose schedule is set to manual. The run does not wait
  for the result.
icon: cable
tags: [fivetran, elt, sync, starts-only, untested]
documentation: https://fivetran.com/docs/rest-api/api-reference/connections/sync-connection
variables:
  connection: {title: Connection, required: true, example: speak_inexpensive, pattern: "[a-z0-9_]+"}
  api_key: {title: API key, required: true, example: kq5xBYVJRLuhMPYU}
  api_secret: {type: secret, title: API secret, required: true}
  force: {type: boolean, title: Cancel a running sync, default: false}
  schedule: {type: cron, title: Schedule, default: "0 3 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.fivetran.com/v1/connections/{{connection}}/sync"
    method: POST
    headers: {Content-Type: application/json, Accept: application/json}
    auth: {type: basic, username: "{{api_key}}", password: "{{api_secret}}"}
    body: {force: "{{force}}"}
  timeout: 1m
