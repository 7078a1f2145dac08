category: data-pipeline
name: airbyte-sync
version: "1.1.0"
title: Airbyte sync
description: >-
  Starts the sync of a connection on a self-hosted Airbyte server, and fails if a sync is already
  running. The run does not wait for the result.
changes: >-
  Now targets self-hosted servers, because Airbyte's access tokens expire after 15 minutes.
icon: sync_alt
tags: [airbyte, elt, sync, starts-only, untested]
documentation: https://docs.airbyte.com/platform/using-airbyte/configuring-api-access
variables:
  airbyte_url: {type: url, title: Airbyte API, required: true, example: "https://airbyte.example.org/api/public/v1"}
  token: {type: secret, title: Token, description: "A long-lived token, such as one for your gateway. Airbyte's own tokens expire after 15 minutes.", required: true}
  connection: {title: Connection, description: The UUID of the connection., required: true, example: 9924bcd0-99be-453d-ba47-c2c9766f7da5, pattern: "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"}
  job_type: {type: enum, title: Action, choices: [sync, reset], default: sync}
  schedule: {type: cron, title: Schedule, default: "0 4 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{airbyte_url}}/jobs"
    method: POST
    headers: {Content-Type: application/json, Accept: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body: {connectionId: "{{connection}}", jobType: "{{job_type}}"}
  timeout: 1m
