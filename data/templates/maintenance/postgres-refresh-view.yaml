category: maintenance
name: postgres-refresh-view
version: "1.1.0"
title: Refresh a PostgreSQL materialized view
description: >-
  Recomputes a materialized view, optionally without blocking the queries that read it.
changes: >-
  A run that is cancelled or times out cancels the refresh at the server. The run reports the size
  of the view as a metric.
icon: table_view
tags: [postgresql, sql, database, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The program psql (Debian package postgresql-client).
  - A database user that owns the view. To use a password, store it as a secret and enter
    ${secret:NAME}.
  - For a concurrent refresh, a view that is already populated and has a unique index.
documentation: https://www.postgresql.org/docs/current/sql-refreshmaterializedview.html
variables:
  database: {title: Database, required: true, example: shop}
  host: {title: Host, description: "If empty, the local socket is used.", example: db.example.org}
  port: {type: integer, title: Port, default: 5432, min: 1, max: 65535}
  username: {title: Database user, description: "Defaults to the name of the operating system user."}
  password: {type: secret, title: Password secret, description: "A reference to a stored secret. Leave it empty for peer authentication or ~/.pgpass.", example: "${secret:postgres}"}
  schema: {title: Schema, default: public}
  view: {title: Materialized view, required: true, example: daily_sales}
  concurrently: {type: boolean, title: Refresh concurrently, description: Queries can read the view during the refresh., default: false}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 1h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "5 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  need_program psql && need "the login to the database $PGDATABASE works" psql -Xwc "SELECT 1" || exit
  view_exists() {
    psql -XwAt -v schema="$SCHEMA" -v view="$VIEW" <<'SQL' | grep -qx t
  SELECT true FROM pg_matviews WHERE schemaname = :'schema' AND matviewname = :'view'
  SQL
  }
  need "the materialized view $SCHEMA.$VIEW exists" view_exists
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  timeout: "{{timeout}}"
  retry_policy: {max_attempts: 1}
  dispatch:
    type: command
    command:
      labels: "{{worker_labels}}"
      user: "{{run_as}}"
      env:
        PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
        PGDATABASE: "{{database}}"
        PGHOST: "{{host}}"
        PGPORT: "{{port}}"
        PGUSER: "{{username}}"
        PGPASSWORD: "{{password}}"
        SCHEMA: "{{schema}}"
        VIEW: "{{view}}"
        CONCURRENTLY: "{{concurrently}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include report-1.sh
        #include psql-1.sh
        names=(-v schema="$SCHEMA" -v view="$VIEW")
        cancellable_psql "${names[@]}" -v concurrently="$CONCURRENTLY" <<'SQL'
        \if :concurrently
          REFRESH MATERIALIZED VIEW CONCURRENTLY :"schema".:"view";
        \else
          REFRESH MATERIALIZED VIEW :"schema".:"view";
        \endif
        SQL
        size="SELECT pg_table_size(format('%I.%I', :'schema', :'view'))"
        report bytes "$(psql -XwAt "${names[@]}" <<<"$size")"
