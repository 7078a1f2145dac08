category: backup
name: qdrant-snapshot
version: "1.1.0"
title: Qdrant collection snapshot
description: >-
  Takes a snapshot of a Qdrant collection, and waits until it is complete.
changes: >-
  The run fails unless Qdrant confirms the snapshot.
icon: scatter_plot
tags: [qdrant, vector, snapshot, untested]
documentation: https://api.qdrant.tech/api-reference/snapshots/create-snapshot
variables:
  qdrant_url: {type: url, title: Qdrant, required: true, example: "http://qdrant.example.org:6333"}
  api_key: {type: secret, title: API key, required: true}
  collection: {title: Collection, required: true, example: documents, pattern: "[A-Za-z0-9_-]+"}
  schedule: {type: cron, title: Schedule, default: "20 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{qdrant_url}}/collections/{{collection}}/snapshots?wait=true"
    method: POST
    auth: {type: api_key, header: api-key, api_key: "{{api_key}}"}
  timeout: 30m
  success_condition: "response.json.status == 'ok'"
