category: backup
name: clickhouse-backup
version: "1.0.0"
title: ClickHouse backup
description: >-
  Creates a timestamped backup with the clickhouse-backup server, and uploads it to remote storage.
  The run does not wait for the result.
icon: storage
tags: [clickhouse, backup, s3, starts-only, untested]
documentation: https://github.com/Altinity/clickhouse-backup#api
variables:
  backup_url: {type: url, title: clickhouse-backup, description: The URL of the clickhouse-backup server., required: true, example: "http://clickhouse.example.org:7171"}
  username: {title: User, required: true, example: backup}
  password: {type: secret, title: Password, required: true}
  tables: {title: Tables, description: "A pattern such as sales.*", default: "*.*", pattern: "[A-Za-z0-9_.*?,]+"}
  schedule: {type: cron, title: Schedule, default: "45 1 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{backup_url}}/backup/actions"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: basic, username: "{{username}}", password: "{{password}}"}
    body: {command: "create_remote --tables={{tables}}"}
  timeout: 1m
  retry_policy: {max_attempts: 2, initial_interval: 1m, max_interval: 5m}
