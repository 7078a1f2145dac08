category: maintenance
name: clickhouse-optimize
version: "1.1.0"
title: ClickHouse OPTIMIZE
description: >-
  Merges the parts of a table. With DEDUPLICATE, it also removes duplicate rows.
changes: >-
  The run fails if ClickHouse reports an error after it has sent status 200.
icon: tune
tags: [clickhouse, sql, untested]
requirements:
  - ClickHouse continues the statement if the run is cancelled or times out.
documentation: https://clickhouse.com/docs/sql-reference/statements/optimize
variables:
  clickhouse_url: {type: url, title: ClickHouse, required: true, example: "https://clickhouse.example.org:8443"}
  username: {title: User, default: default, pattern: "[A-Za-z0-9_.@-]+"}
  password: {type: secret, title: Password, required: true}
  database: {title: Database, default: default, pattern: "[A-Za-z_][A-Za-z0-9_]*"}
  table: {title: Table, required: true, example: events, pattern: "[A-Za-z_][A-Za-z0-9_]*"}
  mode: {type: enum, title: Mode, choices: [FINAL, FINAL DEDUPLICATE], default: FINAL}
  schedule: {type: cron, title: Schedule, default: "30 3 * * 0"}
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
    body: "OPTIMIZE TABLE {{table}} {{mode}}"
  timeout: 2h
  retry_policy: {max_attempts: 1}
  success_condition: "!response.body.contains('DB::Exception')"
