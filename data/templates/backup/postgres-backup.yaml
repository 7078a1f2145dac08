category: backup
name: postgres-backup
version: "3.0.0"
changes: >-
  A run that makes no verified copy fails, also if the copy is far smaller. Takes all databases and
  extra_options, and shows the command with which an administrator restores owners and privileges.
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
    and space for a second copy. A standby needs another server for the check.
  - Roles and tablespaces are part of the backup only if it has all databases.
documentation: https://www.postgresql.org/docs/current/app-pgdump.html
variables:
  database: {title: Database, description: "* means all databases, and the accounts of the server.", required: true, example: shop}
  host: {title: Host, description: "If empty, the local socket is used.", example: db.example.org}
  port: {type: integer, title: Port, default: 5432, min: 1, max: 65535}
  username: {title: Database user, description: "Defaults to the name of the operating system user."}
  password: {type: secret, title: Password secret, description: "A reference to a stored secret. Leave it empty for peer authentication or ~/.pgpass.", example: "${secret:postgres}"}
  directory: {title: Backup directory, description: "It must exist. Files are named after the job and the time. Use an absolute path.", required: true, example: /var/backups/shop, pattern: "/.*"}
  keep: {type: integer, title: Backups to keep, default: 14, min: 1}
  restore_check: {type: boolean, title: Restore each backup as a check, description: "Restores into a temporary database, and then drops it. Otherwise, a dump counts as verified if it can be read to its end.", default: true}
  check_host: {title: Host for the restore check, description: "Another server with the same login. If empty, the check uses the server that is backed up."}
  check_port: {type: integer, title: Port for the restore check, description: "0 uses the same port.", default: 0, min: 0, max: 65535}
  extra_options: {title: Further options for pg_dump, description: "Separated by spaces. Quotes work as in a shell.", example: "--exclude-table-data=sessions"}
  min_size_percent: {type: integer, title: "Minimum size, as a percentage of the last verified copy", description: "After a smaller copy, the run fails and the older copies stay. 0 accepts any size.", default: 50, min: 0, max: 100}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  #include backup-helpers-1.sh
  #include postgres-1.sh
  #include postgres-dump-1.sh
  #include check-databases-1.sh
  hidden_rows() {
    ! PGDATABASE=$1 sql "SELECT oid::regclass FROM pg_class WHERE CASE relkind WHEN 'r' THEN row_security_active(oid)
      WHEN 'S' THEN NOT has_sequence_privilege(oid, 'SELECT') END AND relpersistence <> 't'" | grep .
  }
  # Further options may leave those objects out.
  need_readable_rows() { [ -n "$EXTRA_OPTIONS" ] || need "the user can read all sequences, and bypasses row security" hidden_rows "$1"; }
  need_directory "$DIRECTORY"
  need_program pg_dump && need_program pg_restore && need_program psql || exit
  need "the server can be reached" sql "SELECT 1" || exit
  if $RESTORE_CHECK; then
    need "the server for the restore check can be reached, and is not a standby" \
      on_check_server is_true "NOT pg_is_in_recovery()" || exit
  fi
  need_restorable --schema-only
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
        EXTRA_OPTIONS: "{{extra_options}}"
        RESTORE_CHECK: "{{restore_check}}"
        CHECK_HOST: "{{check_host}}"
        CHECK_PORT: "{{check_port}}"
        MIN_SIZE_PERCENT: "{{min_size_percent}}"
        ACCEPT_CHANGE: "${{ inputs.accept_change }}"
      run: |
        #!/bin/bash
        #include backup-helpers-1.sh
        #include backup-2.sh
        #include backup-notes-1.sh
        #include backup-files-2.sh
        #include postgres-1.sh
        #include postgres-dump-1.sh
        #include backup-databases-1.sh

        back_up
