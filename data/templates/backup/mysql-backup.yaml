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
---
category: backup
name: mysql-backup
version: "2.0.0"
changes: >-
  Reports its size and restore command, and deletes nothing after a copy that is far smaller. Keeps
  a dump that fails its check, which can use another server. The job's port and password override
  option files.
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
  host: {title: Host, description: "With localhost, the local socket is used, unless its server has another port.", default: localhost}
  port: {type: integer, title: Port, description: "0 uses the port in the option files, or else 3306.", default: 0, min: 0, max: 65535}
  username: {title: Database user, required: true, example: backup}
  password: {type: secret, title: Password secret, description: "A reference to a stored secret. Leave it empty for socket authentication or ~/.my.cnf.", example: "${secret:mysql}"}
  directory: {title: Backup directory, description: "It must exist. Files are named after the job and the time. Use an absolute path.", required: true, example: /var/backups/shop, pattern: "/.*"}
  keep: {type: integer, title: Backups to keep, default: 14, min: 1}
  restore_check: {type: boolean, title: Restore each backup as a check, description: "Restores into a temporary database, and then drops it.", default: true}
  check_host: {title: Host for the restore check, description: "Another server with the same login. If empty, the check uses the server that is backed up."}
  check_port: {type: integer, title: Port for the restore check, description: "0 uses the same port.", default: 0, min: 0, max: 65535}
  min_size_percent: {type: integer, title: "Minimum size, as a percentage of the last verified copy", description: "Nothing is deleted after a smaller copy. 0 accepts any size.", default: 50, min: 0, max: 100}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "15 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  #include mysql-1.sh
  need_directory "$DIRECTORY"
  need_program gzip
  need_program "$client" && need_program "$dumper" || exit
  need "the database can be dumped" connect "$dumper" --single-transaction --no-tablespaces --no-data \
    --routines --events --result-file=/dev/null -- "$DATABASE" || exit
  if $RESTORE_CHECK; then
    select_check_server
    # A user without privileges is refused before the server looks for the database.
    may_use_scratch() {
      local error
      error=$(sql -e 'USE chronos_restore_check_0' 2>&1) || [[ $error == *"ERROR 1049"* ]] || ! echo "$error"
    }
    need "the user has privileges on the database for the restore check" may_use_scratch
  fi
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
        RESTORE_CHECK: "{{restore_check}}"
        CHECK_HOST: "{{check_host}}"
        CHECK_PORT: "{{check_port}}"
        MIN_SIZE_PERCENT: "{{min_size_percent}}"
        ACCEPT_CHANGE: "${{ inputs.accept_change }}"
      run: |
        #!/bin/bash
        #include backup-1.sh
        #include backup-notes-1.sh
        #include backup-files-1.sh
        #include mysql-1.sh

        export LC_ALL=C
        extension=sql.gz
        scratch=chronos_restore_check_$job_hash
        load_options=(--binary-mode --max-allowed-packet=1G)
        verify_advice="If this server cannot restore it, set check_host or turn off restore_check."

        clear_leftovers() (
          clear_partial_files
          $RESTORE_CHECK || return 0
          select_check_server
          [ -n "$(sql -e "SHOW DATABASES LIKE '$scratch'" 2>/dev/null)" ] || return 0
          for id in $(sql -e "SELECT id FROM information_schema.processlist WHERE db = '$scratch'"); do
            sql -e "KILL $id" 2>/dev/null || true
          done
          sql -e "DROP DATABASE $scratch" || warn "Drop the database $scratch by hand."
        )

        # No statement may name the database, or a restore under another name would reach the original.
        dump() {
          if [ "$dumper" = mysqldump ]; then set -- --loose-set-gtid-purged=OFF "$@"; fi
          connect "$dumper" --single-transaction --no-tablespaces --max-allowed-packet=1G --skip-databases \
            --skip-add-locks --default-character-set=utf8mb4 --skip-routines --skip-triggers --skip-events "$@" -- "$DATABASE" |
            sed -e 's/^ALTER DATABASE `.*` CHARACTER SET/ALTER DATABASE CHARACTER SET/' \
              -e "/^  \`/s/nextval(\`$(sed 's/[][\.*^$/]/\\&/g' <<<"$DATABASE")\`\./nextval(/g"
        }

        unqualify_triggers() {
          awk 'match($0, /^\/\*!50003 CREATE\*\/.*\/\*!50003 +[Tt][Rr][Ii][Gg][Gg][Ee][Rr]/) {
              printf "%s", substr($0, 1, RLENGTH)
              text = substr($0, RLENGTH + 1)
              while (!match(toupper(text), /FOR[ \t\r\n]+EACH[ \t\r\n]+ROW/) && (getline line) > 0) text = text "\n" line
              head = substr(text, 1, RSTART - 1)
              $0 = substr(text, RSTART)
              while (match(head, /(`[^`]*`)+ *\.?|("[^"]*")+ *\.?|[^ \t\r\n`".]+ *\.?/)) {
                is_database = substr(head, RSTART + RLENGTH - 1, 1) == "."
                printf "%s", substr(head, 1, RSTART - 1 + (is_database ? 0 : RLENGTH))
                head = substr(head, RSTART + RLENGTH)
              }
              printf "%s", head
            } { print }'
        }

        write_copy() {
          like_original=$(sql --database="$DATABASE" -e "SELECT concat('COLLATE ', @@collation_database)")
          warn_about "The dump lacks the history of these system-versioned tables" \
            "$(sql --database="$DATABASE" -e "SELECT table_name FROM information_schema.tables
              WHERE table_schema = database() AND table_type = 'SYSTEM VERSIONED'")"
          warn_about "Option files exclude data from the dump" \
            "$("$dumper" --print-defaults | grep -oE -e '--(ignore.table|no.data|where)[^ ]*')"
          dump --routines | gzip >"$partial"
          dump --triggers --no-data --no-create-info | unqualify_triggers | gzip >>"$partial"
          # The check stops before the events, because restored events would start to run.
          checked_bytes=$(($(wc -c <"$partial")))
          dump --events --no-data --no-create-info | gzip >>"$partial"
          grep -aqE '^(INSERT|REPLACE) ' <(gzip -dc "$partial" 2>/dev/null) || is_empty=true
        }

        verify_copy() {
          select_check_server
          sql -e "CREATE DATABASE $scratch $like_original"
          head -c "$checked_bytes" "$copy" | gzip -dc | sql "${load_options[@]}" "$scratch"
          echo "The restore check passed."
        }

        restore_command() {
          local name=restored_${timestamp//[TZ]/}
          select_check_server
          echo "(echo 'CREATE DATABASE $name $like_original; USE $name;'; gzip -dc $(quoted "$copy")) |" \
            "$(quoted "$client" "${login[@]}" ${MYSQL_PWD:+--password} "${load_options[@]}")"
        }

        back_up
---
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
