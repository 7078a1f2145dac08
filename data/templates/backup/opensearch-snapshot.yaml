category: backup
name: opensearch-snapshot
version: "1.1.0"
title: OpenSearch snapshot
description: >-
  Starts a snapshot in a registered repository, and names it after the date. The run does not wait
  for the result.
changes: >-
  The name can include the time, so that the job can run more than once a day.
icon: database
tags: [opensearch, snapshot, starts-only, untested, unconfirmed]
documentation: https://docs.opensearch.org/latest/api-reference/snapshots/create-snapshot/
variables:
  opensearch_url: {type: url, title: OpenSearch, required: true, example: "https://search.example.org:9200"}
  username: {title: User, required: true, example: snapshots}
  password: {type: secret, title: Password, required: true}
  repository: {title: Repository, default: backups, pattern: "[a-z0-9][a-z0-9_.-]*"}
  prefix: {title: Name prefix, default: nightly, pattern: "[a-z0-9][a-z0-9-]*"}
  date_format: {type: enum, title: Date in the name, description: "Names must be unique, so include the time if the job can run twice in one day (UTC).", choices: [yyyy.MM.dd, yyyy.MM.dd-HH.mm.ss], default: yyyy.MM.dd}
  indices: {title: Indices, description: "Comma-separated names or patterns.", default: "*,-.opendistro*"}
  schedule: {type: cron, title: Schedule, default: "30 1 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{opensearch_url}}/_snapshot/{{repository}}/%3C{{prefix}}-%7Bnow%7B{{date_format}}%7D%7D%3E"
    method: PUT
    headers: {Content-Type: application/json}
    auth: {type: basic, username: "{{username}}", password: "{{password}}"}
    body:
      indices: "{{indices}}"
      ignore_unavailable: true
      include_global_state: false
  timeout: 2m
  retry_policy: {max_attempts: 3, initial_interval: 30s, max_interval: 5m}
