category: backup
name: sqlite-backup
version: "1.0.0"
title: SQLite backup
description: >-
  Copies a database safely while it is in use, opens the copy to check its integrity, and then
  deletes the oldest backups.
icon: database
tags: [sqlite3, database, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The program sqlite3 (Debian package sqlite3).
  - Read access to the database. A database in WAL mode also needs write access to its directory.
documentation: https://www.sqlite.org/backup.html
variables:
  database: {title: Database file, description: "Use an absolute path.", required: true, example: /srv/app/app.db, pattern: "/.*"}
  directory: {title: Backup directory, description: "It must exist. Files are named after the job and the time. Use an absolute path.", required: true, example: /var/backups/shop, pattern: "/.*"}
  keep: {type: integer, title: Backups to keep, default: 14, min: 1}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 1h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "30 2 * * *"}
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
        DATABASE: "{{database}}"
        DIRECTORY: "{{directory}}"
        KEEP: "{{keep}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        if [ ! -s "$DATABASE" ]; then
          echo "$DATABASE does not exist or is empty." >&2
          exit 1
        fi

        umask 077
        cd "${DIRECTORY:?}"
        partial=$(mktemp "$PWD/.partial-XXXXXXXX")
        trap 'rm -f "$partial"' EXIT

        sqlite3 -bail -readonly "$DATABASE" ".timeout 60000" ".backup ${partial##*/}"
        result=$(sqlite3 -bail "$partial" "PRAGMA integrity_check")
        if [ "$result" != ok ]; then
          echo "The copy is damaged: $result" >&2
          exit 1
        fi

        # Only a complete backup gets its final name, and only then are older ones deleted.
        prefix=./${CHRONOS_JOB/\//+}
        backup=$prefix-$(date -u +%Y%m%dT%H%M%SZ).sqlite
        sync "$partial"
        mv "$partial" "$backup"
        echo "Created $PWD/${backup#./}"
        backups=("$prefix"-????????T??????Z.sqlite)
        for ((i = 0; i < ${#backups[@]} - KEEP; i++)); do
          [ "${backups[i]}" = "$backup" ] || rm -v "${backups[i]}"
        done
