category: backup
name: mysql-backup
version: "1.0.0"
title: MySQL or MariaDB backup
description: >-
  Writes a compressed SQL dump of a database, checks the dump by restoring it, and then deletes the
  oldest backups.
icon: database
tags: [mysqldump, mariadb, database, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The MariaDB or MySQL client programs (Debian package mariadb-client). This template is tested
    with MariaDB only.
  - A database user with the SELECT, SHOW VIEW, TRIGGER and EVENT privileges, which can also read
    the stored routines. To use a password, store it as a secret and enter ${secret:NAME}.
  - For the restore check, all privileges on databases named chronos_restore_check_%, and space on
    the server for a second copy. Views, triggers and routines of other users also need SET USER, or
    its MySQL equivalent.
  - The dump is a consistent snapshot only for InnoDB tables.
documentation: https://mariadb.com/kb/en/mariadb-dump/
variables:
  database: {title: Database, required: true, example: shop}
  host: {title: Host, description: "With localhost, the local socket is used.", default: localhost}
  port: {type: integer, title: Port, default: 3306, min: 1, max: 65535}
  username: {title: Database user, required: true, example: backup}
  password: {type: secret, title: Password secret, description: "A reference to a stored secret. Leave it empty for socket authentication or ~/.my.cnf.", example: "${secret:mysql}"}
  directory: {title: Backup directory, description: "It must exist. Files are named after the job and the time. Use an absolute path.", required: true, example: /var/backups/shop, pattern: "/.*"}
  keep: {type: integer, title: Backups to keep, default: 14, min: 1}
  restore_check: {type: boolean, title: Restore each backup as a check, description: "Restores into a temporary database on the same server, and then drops it.", default: true}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "15 2 * * *"}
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
        DATABASE: "{{database}}"
        HOST: "{{host}}"
        MYSQL_TCP_PORT: "{{port}}"
        USERNAME: "{{username}}"
        MYSQL_PWD: "{{password}}"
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

        login=(--host="$HOST" --user="$USERNAME")
        if command -v mariadb-dump >/dev/null; then
          client=(mariadb "${login[@]}")
          dump=(mariadb-dump "${login[@]}")
        else
          client=(mysql "${login[@]}")
          dump=(mysqldump "${login[@]}" --loose-set-gtid-purged=OFF)
        fi
        dump+=(--single-transaction --no-tablespaces --hex-blob)
        "${dump[@]}" --routines --skip-events -- "$DATABASE" | gzip >"$partial"

        if [ "$RESTORE_CHECK" = true ]; then
          scratch=chronos_restore_check_$(date +%s)_$$
          "${client[@]}" -e "CREATE DATABASE $scratch"
          trap 'rm -f "$partial"; "${client[@]}" -e "DROP DATABASE $scratch"' EXIT
          # A dump can name its database in ALTER DATABASE, which must not reach the original.
          gzip -dc "$partial" | sed 's/^ALTER DATABASE `.*` CHARACTER SET/ALTER DATABASE CHARACTER SET/' |
            "${client[@]}" "$scratch"
          echo "The restore check passed."
        fi

        # Events are added after the check, because restored events would start to run.
        "${dump[@]}" --events --no-data --no-create-info --skip-triggers --skip-routines \
          -- "$DATABASE" | gzip >>"$partial"

        # Only a complete backup gets its final name, and only then are older ones deleted.
        prefix=./${CHRONOS_JOB/\//+}
        backup=$prefix-$(date -u +%Y%m%dT%H%M%SZ).sql.gz
        sync "$partial"
        mv "$partial" "$backup"
        echo "Created $PWD/${backup#./}"
        backups=("$prefix"-????????T??????Z.sql.gz)
        for ((i = 0; i < ${#backups[@]} - KEEP; i++)); do
          [ "${backups[i]}" = "$backup" ] || rm -v "${backups[i]}"
        done
