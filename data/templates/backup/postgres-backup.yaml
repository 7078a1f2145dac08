category: backup
name: postgres-backup
version: "1.0.0"
title: PostgreSQL backup
description: >-
  Dumps a database with pg_dump, checks the dump by restoring it, and then deletes the oldest
  backups.
icon: database
tags: [postgresql, pg_dump, database, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The PostgreSQL client programs, in a version no older than the server (Debian package
    postgresql-client).
  - A database user that can read all tables. To use a password, store it as a secret and enter
    ${secret:NAME}.
  - For the restore check, the CREATEDB privilege, permission to create the database's extensions,
    and space on the server for a second copy.
  - Roles and tablespaces are not part of the backup. Restore it with pg_restore.
documentation: https://www.postgresql.org/docs/current/app-pgdump.html
variables:
  database: {title: Database, required: true, example: shop}
  host: {title: Host, description: "If empty, the local socket is used.", example: db.example.org}
  port: {type: integer, title: Port, default: 5432, min: 1, max: 65535}
  username: {title: Database user, description: "Defaults to the name of the operating system user."}
  password: {type: secret, title: Password secret, description: "A reference to a stored secret. Leave it empty for peer authentication or ~/.pgpass.", example: "${secret:postgres}"}
  directory: {title: Backup directory, description: "It must exist. Files are named after the job and the time. Use an absolute path.", required: true, example: /var/backups/shop, pattern: "/.*"}
  keep: {type: integer, title: Backups to keep, default: 14, min: 1}
  restore_check: {type: boolean, title: Restore each backup as a check, description: "Restores into a temporary database on the same server, and then drops it.", default: true}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 2 * * *"}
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
      grace_period: 30s
      env:
        PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
        PGDATABASE: "{{database}}"
        PGHOST: "{{host}}"
        PGPORT: "{{port}}"
        PGUSER: "{{username}}"
        PGPASSWORD: "{{password}}"
        DIRECTORY: "{{directory}}"
        KEEP: "{{keep}}"
        RESTORE_CHECK: "{{restore_check}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        umask 077
        cd "${DIRECTORY:?}"
        partial=$(mktemp "$PWD/.partial-XXXXXXXX")
        trap 'rm -f "$partial"' EXIT

        pg_dump --no-password --format=custom --file="$partial"

        if [ "$RESTORE_CHECK" = true ]; then
          scratch=chronos_restore_check_$(date +%s)_$$
          psql -Xqw -v ON_ERROR_STOP=1 -v scratch="$scratch" <<'SQL'
        SELECT format('CREATE DATABASE %I TEMPLATE template0 ENCODING %L LC_COLLATE %L LC_CTYPE %L',
          :'scratch', pg_encoding_to_char(encoding), datcollate, datctype)
        FROM pg_database WHERE datname = current_database() \gexec
        SQL
          trap 'rm -f "$partial"; psql -Xqw -c "DROP DATABASE $scratch WITH (FORCE)"' EXIT
          pg_restore --no-password --exit-on-error --no-owner --no-privileges --no-subscriptions \
            --no-tablespaces --dbname="$scratch" "$partial"
          echo "The restore check passed."
        fi

        # Only a complete backup gets its final name, and only then are older ones deleted.
        prefix=./${CHRONOS_JOB/\//+}
        backup=$prefix-$(date -u +%Y%m%dT%H%M%SZ).dump
        sync "$partial"
        mv "$partial" "$backup"
        echo "Created $PWD/${backup#./}"
        backups=("$prefix"-????????T??????Z.dump)
        for ((i = 0; i < ${#backups[@]} - KEEP; i++)); do
          [ "${backups[i]}" = "$backup" ] || rm -v "${backups[i]}"
        done
