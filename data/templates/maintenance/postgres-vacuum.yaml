category: maintenance
name: postgres-vacuum
version: "1.0.0"
title: PostgreSQL vacuum
description: >-
  Runs VACUUM and ANALYZE on one table, or on all tables of a schema. The run fails if PostgreSQL
  skips a table.
icon: cleaning_services
tags: [postgresql, analyze, database, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The program psql (Debian package postgresql-client).
  - A database user that owns the tables or the database. To use a password, store it as a secret
    and enter ${secret:NAME}.
documentation: https://www.postgresql.org/docs/current/sql-vacuum.html
variables:
  database: {title: Database, required: true, example: shop}
  host: {title: Host, description: "If empty, the local socket is used.", example: db.example.org}
  port: {type: integer, title: Port, default: 5432, min: 1, max: 65535}
  username: {title: Database user, description: "Defaults to the name of the operating system user."}
  password: {type: secret, title: Password secret, description: "A reference to a stored secret. Leave it empty for peer authentication or ~/.pgpass.", example: "${secret:postgres}"}
  schema: {title: Schema, default: public}
  table: {title: Table, description: "If empty, all tables of the schema are vacuumed."}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 4 * * 0"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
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
        TABLE: "{{table}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        status=0
        output=$(psql -Xw -v ON_ERROR_STOP=1 -v VERBOSITY=verbose -v schema="$SCHEMA" -v table="$TABLE" 2>&1 <<'SQL'
        SELECT format('VACUUM (ANALYZE) %I.%I', schemaname, tablename) FROM pg_tables
        WHERE schemaname = :'schema' AND :'table' IN ('', tablename::text) \gexec
        SQL
        ) || status=$?
        echo "$output"
        [ "$status" = 0 ] || exit "$status"

        # PostgreSQL reports a skipped table only as a warning, whose SQLSTATE is 01000.
        if grep -q ' 01000: ' <<<"$output"; then exit 1; fi
        if ! grep -qx VACUUM <<<"$output"; then
          echo "No table was found. Check the names of the schema and the table." >&2
          exit 1
        fi
