category: maintenance
name: postgres-vacuum
version: "1.1.0"
title: PostgreSQL vacuum
description: >-
  Runs VACUUM and ANALYZE on one table, or on all tables and materialized views of a schema. The run
  fails if PostgreSQL skips a table.
changes: >-
  Materialized views are vacuumed too, and a skipped one is a warning. A run that is cancelled or
  times out cancels the statement at the server. The run reports the number of tables as a metric.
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
check: |
  #!/bin/bash
  #include check.sh
  need_program psql && need "the login to the database $PGDATABASE works" psql -Xwc "SELECT 1" || exit
  table_exists() {
    psql -XwAt -v schema="$SCHEMA" -v table="$TABLE" <<'SQL' | grep -qx t
  SELECT count(*) > 0 FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'm') AND nspname = :'schema' AND :'table' IN ('', relname::text)
  SQL
  }
  need "the schema $SCHEMA has a table${TABLE:+ named $TABLE}" table_exists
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
        #include report-1.sh
        #include psql-1.sh
        output=$(mktemp)
        trap 'rm "$output"' EXIT
        tables=0

        # vacuum CATALOG NAME_COLUMN
        vacuum() {
          local status=0
          cancellable_psql -v VERBOSITY=verbose -v schema="$SCHEMA" -v table="$TABLE" \
            -v catalog="$1" -v name="$2" >"$output" 2>&1 <<'SQL' || status=$?
        SELECT format('VACUUM (ANALYZE) %I.%I', schemaname, :"name") FROM :"catalog"
        WHERE schemaname = :'schema' AND :'table' IN ('', :"name"::text) \gexec
        SQL
          cat "$output"
          [ "$status" = 0 ] || exit "$status"
          # PostgreSQL reports a skipped table only as a warning, whose SQLSTATE is 01000.
          skipped=$(grep -c ' 01000: ' "$output" || true)
          tables=$((tables + $(grep -cx VACUUM "$output" || true) - skipped))
        }

        vacuum pg_tables tablename
        if ((skipped)); then exit 1; fi
        vacuum pg_matviews matviewname
        if ((skipped)); then warn "PostgreSQL skipped $skipped of the materialized views. The log names them."; fi
        report tables "$tables"
        if ((tables < 1)); then
          echo "No table was found that this user can vacuum. Check the names of the schema and the table." >&2
          exit 1
        fi
