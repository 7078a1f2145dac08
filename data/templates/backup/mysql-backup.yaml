category: backup
name: mysql-backup
version: "3.0.0"
changes: >-
  A run that makes no verified copy fails, also if the copy is far smaller. Takes all databases and
  extra_options, uses the server's own client, and shows a restore command that the job's user may
  run.
title: MySQL or MariaDB backup
description: >-
  Writes a compressed SQL dump of a database, checks the dump by restoring it, and then deletes the
  oldest backups.
icon: database
tags: [mysqldump, mariadb, database, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The client programs of the server's own kind. For MariaDB, that is the Debian package
    mariadb-client. For MySQL, install MySQL's mysql and mysqldump.
  - A database user with the SELECT, SHOW VIEW, TRIGGER and EVENT privileges, which can also read
    the stored routines. To use a password, store it as a secret and enter ${secret:NAME}.
  - For the restore check, all privileges on databases named chronos_restore_check_%, and space on
    the server for a second copy. Views, triggers and routines of other users also need SET USER, or
    SET_ANY_DEFINER in MySQL.
  - The dump is a consistent snapshot only for InnoDB tables.
documentation: https://mariadb.com/kb/en/mariadb-dump/
variables:
  database: {title: Database, description: "* means all databases, and the accounts of the server.", required: true, example: shop}
  host: {title: Host, description: "With localhost, the local socket is used, unless its server has another port.", default: localhost}
  port: {type: integer, title: Port, description: "0 uses the port in the option files, or else 3306.", default: 0, min: 0, max: 65535}
  username: {title: Database user, required: true, example: backup}
  password: {type: secret, title: Password secret, description: "A reference to a stored secret. Leave it empty for socket authentication or ~/.my.cnf.", example: "${secret:mysql}"}
  directory: {title: Backup directory, description: "It must exist. Files are named after the job and the time. Use an absolute path.", required: true, example: /var/backups/shop, pattern: "/.*"}
  keep: {type: integer, title: Backups to keep, default: 14, min: 1}
  restore_check: {type: boolean, title: Restore each backup as a check, description: "Restores into a temporary database, and then drops it. Otherwise, a dump counts as verified if it can be read to its end.", default: true}
  check_host: {title: Host for the restore check, description: "Another server with the same login. If empty, the check uses the server that is backed up."}
  check_port: {type: integer, title: Port for the restore check, description: "0 uses the same port.", default: 0, min: 0, max: 65535}
  extra_options: {title: Further options for the dump, description: "Separated by spaces. Quotes work as in a shell.", example: "--ignore-table=shop.sessions"}
  min_size_percent: {type: integer, title: "Minimum size, as a percentage of the last verified copy", description: "After a smaller copy, the run fails and the older copies stay. 0 accepts any size.", default: 50, min: 0, max: 100}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "15 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  #include backup-helpers-1.sh
  #include mysql-1.sh
  #include mysql-dump-1.sh
  #include check-databases-1.sh
  need_readable_rows() { :; }
  need_directory "$DIRECTORY"
  need_program gzip
  need_program "$client" && need_program "$dumper" || exit
  need "the server can be reached" inspect_server && inspect_server || exit
  need_restorable --no-data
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
        DATABASE: "{{database}}"
        HOST: "{{host}}"
        PORT: "{{port}}"
        USERNAME: "{{username}}"
        MYSQL_PWD: "{{password}}"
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
        #include mysql-1.sh
        #include mysql-dump-1.sh
        #include backup-databases-1.sh

        back_up
