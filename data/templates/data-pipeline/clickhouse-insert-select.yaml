category: data-pipeline
name: clickhouse-insert-select
version: "1.1.0"
title: ClickHouse roll-up
description: >-
  Inserts the result of a SELECT into a table, through the HTTP interface.
changes: >-
  The run fails if ClickHouse reports an error after it has sent status 200.
icon: table_rows
tags: [clickhouse, sql, rollup, untested]
requirements:
  - ClickHouse continues the statement if the run is cancelled or times out.
documentation: https://clickhouse.com/docs/interfaces/http
variables:
  clickhouse_url: {type: url, title: ClickHouse, required: true, example: "https://clickhouse.example.org:8443"}
  username: {title: User, default: default, pattern: "[A-Za-z0-9_.@-]+"}
  password: {type: secret, title: Password, required: true}
  database: {title: Database, default: default, pattern: "[A-Za-z_][A-Za-z0-9_]*"}
  table: {title: Target table, required: true, example: events_hourly, pattern: "[A-Za-z_][A-Za-z0-9_]*"}
  query: {title: SELECT, required: true, pattern: "(?is)(select|with)\\b.*", example: "SELECT toStartOfHour(at) AS hour, count() AS n FROM events WHERE at >= toStartOfHour(now()) - INTERVAL 1 HOUR AND at < toStartOfHour(now()) GROUP BY hour"}
  schedule: {type: cron, title: Schedule, default: "5 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{clickhouse_url}}/?database={{database}}"
    method: POST
    headers:
      Content-Type: text/plain; charset=utf-8
      X-ClickHouse-User: "{{username}}"
      X-ClickHouse-Key: "{{password}}"
    body: |
      INSERT INTO {{table}}
      {{query}}
  timeout: 30m
  retry_policy: {max_attempts: 1}
  success_condition: "!response.body.contains('DB::Exception')"
