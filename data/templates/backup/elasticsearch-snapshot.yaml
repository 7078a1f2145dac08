category: backup
name: elasticsearch-snapshot
version: "1.2.0"
title: Elasticsearch snapshot
description: >-
  Starts a snapshot in a registered repository, and names it after the date. The run does not wait
  for the result.
changes: >-
  The name can include the time, so that the job can run more than once a day.
icon: database
tags: [elasticsearch, snapshot, starts-only, untested]
documentation: https://www.elastic.co/guide/en/elasticsearch/reference/current/create-snapshot-api.html
variables:
  elasticsearch_url: {type: url, title: Elasticsearch, required: true, example: "https://es.example.org:9200"}
  api_key: {type: secret, title: API key, description: "The encoded form of an API key that may create snapshots.", required: true}
  repository: {title: Repository, description: The name of a registered snapshot repository., default: backups, pattern: "[a-z0-9][a-z0-9_.-]*"}
  prefix: {title: Name prefix, default: nightly, pattern: "[a-z0-9][a-z0-9-]*"}
  date_format: {type: enum, title: Date in the name, description: "Names must be unique, so include the time if the job can run twice in one day (UTC).", choices: [yyyy.MM.dd, yyyy.MM.dd-HH.mm.ss], default: yyyy.MM.dd}
  indices: {title: Indices, description: "Comma-separated names or patterns.", default: "*"}
  schedule: {type: cron, title: Schedule, default: "15 1 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{elasticsearch_url}}/_snapshot/{{repository}}/%3C{{prefix}}-%7Bnow%7B{{date_format}}%7D%7D%3E?wait_for_completion=false"
    method: PUT
    headers:
      Content-Type: application/json
      Authorization: "ApiKey {{api_key}}"
    body:
      indices: "{{indices}}"
      ignore_unavailable: true
      include_global_state: false
      metadata: {taken_by: chronos}
  timeout: 2m
  retry_policy: {max_attempts: 3, initial_interval: 30s, max_interval: 5m}
