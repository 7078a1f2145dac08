category: monitoring
name: sql-check
version: "1.0.0"
title: SQL data check
description: >-
  Runs a read-only query that looks for bad data, and fails if it returns any rows. The run shows
  the first of them.
icon: rule
tags: [postgresql, mysql, data-quality, featured]
requirements:
  - The sql extra on every node.
  - A connection to PostgreSQL, MySQL or MariaDB, and the connection:use permission.
documentation: https://www.postgresql.org/docs/current/sql-select.html
variables:
  connection: {title: Connection, description: The name of a stored database connection., required: true, example: warehouse}
  query: {title: Query, description: One SELECT statement that returns no rows if the data is correct., required: true, example: SELECT id FROM orders WHERE total < 0, max: 4000}
  timeout: {type: duration, title: Timeout, default: 5m, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 7 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  timeout: "{{timeout}}"
  retry_policy: {max_attempts: 1}
  dispatch:
    type: sql
    sql: {connection: "{{connection}}", statement: "{{query}}", read_only: true}
  success_condition: response.json.rows == []
