category: backup
name: sqlite-backup
version: "3.0.0"
changes: >-
  A run that makes no verified copy fails, also if the copy is far smaller. Compares the number of
  rows too.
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
  - Run the job as the owner of the database file, or as root.
  - Unless the database is in WAL mode, its writers wait while it is copied.
documentation: https://www.sqlite.org/backup.html
variables:
  database: {title: Database file, description: "Use an absolute path.", required: true, example: /srv/app/app.db, pattern: "/.*"}
  directory: {title: Backup directory, description: "It must exist. Files are named after the job and the time. Use an absolute path.", required: true, example: /var/backups/shop, pattern: "/.*"}
  keep: {type: integer, title: Backups to keep, default: 14, min: 1}
  min_size_percent: {type: integer, title: "Minimum size, as a percentage of the last verified copy", description: "After a smaller copy, the run fails and the older copies stay. 0 accepts any size.", default: 50, min: 0, max: 100}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 1h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "30 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  #include sqlite-1.sh
  need_program sqlite3
  need_directory "$DIRECTORY"
  need_readable "$DATABASE" && need "the backup does not lock the application out" is_safe_to_open
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  timeout: "{{timeout}}"
  retry_policy: {max_attempts: 1}
  inputs:
    - {name: accept_change, type: boolean, default: false, description: Accept a far smaller copy or a different disk in this run.}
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
        MIN_SIZE_PERCENT: "{{min_size_percent}}"
        ACCEPT_CHANGE: "${{ inputs.accept_change }}"
      run: |
        #!/bin/bash
        #include backup-helpers-1.sh
        #include backup-2.sh
        #include backup-notes-1.sh
        #include backup-files-2.sh
        #include sqlite-1.sh

        extension=sqlite
        sqlite() { sqlite3 -batch -bail -init /dev/null "$@"; }
        clear_leftovers() { clear_partial_files; rm -f "$DIRECTORY/${CHRONOS_JOB/\//+}"-????????T??????Z.unverified.sqlite-{wal,shm}; }

        write_copy() {
          local reason counts mode=-readonly
          [ -s "$DATABASE" ] && [ -r "$DATABASE" ] || fail "$DATABASE does not exist, is empty or cannot be read."
          reason=$(is_safe_to_open) || fail "$reason"
          # Only a connection that may write removes the WAL files that it creates.
          if is_in_wal_mode && [ ! -s "$(readlink -f "$DATABASE")-wal" ]; then mode=; fi
          # Outside a transaction, the copy would start again after every write.
          sqlite $mode "$DATABASE" ".timeout 60000" "BEGIN" "SELECT 1 FROM sqlite_master WHERE name = ''" \
            ".backup ${partial##*/}" "ROLLBACK"
          if counts=$(sqlite "$partial" "SELECT printf('SELECT count(*) FROM \"%w\";', name) FROM sqlite_master
            WHERE type = 'table' AND rootpage > 0 AND name NOT GLOB 'sqlite_*'") &&
            counts=$(sqlite "$partial" <<<"$counts" | awk '{ rows += $1 } END { printf "%.0f", rows }'); then
            rows=$counts
            report rows "$rows"
            ((rows > 0)) || is_empty=true
          fi
        }

        # Deleted rows leave free pages, which do not count. The header has their size and number.
        data_bytes() {
          [ -r "$1" ] || { file_bytes "$1"; return; }
          od -An -v -tu1 -N40 "$1" | tr '\n' ' ' | awk -v size="$(wc -c <"$1")" '{
            printf "%.0f", size - ($17 * 256 + $18 * 65536) * ((($37 * 256 + $38) * 256 + $39) * 256 + $40) }'
        }

        verify_copy() {
          local result
          result=$(sqlite "$copy" "PRAGMA integrity_check")
          [ "$result" = ok ] || fail "The copy is damaged: $result"
        }

        restore_command() { echo "(rmdir restored 2>/dev/null; mkdir restored) && $(quoted cp "$copy" "restored/${DATABASE##*/}")"; }

        back_up
