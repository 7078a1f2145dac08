category: monitoring
name: table-freshness
version: "1.0.0"
title: Table freshness and row count
description: >-
  Fails if the newest row of a table is too old, or if the table or the run's period has too few
  rows. The run reports the age and the counts as metrics.
icon: update
tags: [postgresql, mysql, mariadb, sql, data-quality, freshness, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - GNU date, and the program psql (Debian package postgresql-client) or mariadb (mariadb-client).
  - A database user that can read the table. To use a password, store it as a secret and enter
    ${secret:NAME}.
documentation: https://www.postgresql.org/docs/current/datatype-datetime.html
variables:
  engine: {type: enum, title: Database system, description: "For MariaDB, choose mysql.", choices: [postgresql, mysql], default: postgresql}
  database: {title: Database, required: true, example: shop}
  host: {title: Host, description: "If empty, the local socket is used.", example: db.example.org}
  port: {type: integer, title: Port, description: "If empty or 0, the client's default port is used.", min: 0, max: 65535}
  username: {title: Database user, description: "Defaults to the name of the operating system user."}
  password: {type: secret, title: Password secret, description: "A reference to a stored secret.", example: "${secret:warehouse}"}
  schema: {title: Schema, description: "If empty, the table is looked up as in a query.", example: public, pattern: '[^\\\x00-\x1f]+', max: 64}
  table: {title: Table or view, description: "The exact name, without quotes or a schema.", required: true, example: orders, pattern: '[^\\\x00-\x1f]+', max: 64}
  column: {title: Timestamp column, description: "The exact name of a column with dates or timestamps.", required: true, example: created_at, pattern: '[^\\\x00-\x1f]+', max: 64}
  column_timezone: {title: Time zone of the column, description: "Applies to dates, and to timestamps without a time zone.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
  max_age: {type: duration, title: Maximum age, description: "How old the newest value may be. The age of a date counts from the end of that day.", default: 26h, min: 1s, pattern: "([0-9]+[dhms])+"}
  min_rows: {type: integer, title: Minimum rows, default: 1, min: 0}
  min_period_rows: {type: integer, title: Minimum rows in the period, description: "Any number above 0 needs a period.", default: 0, min: 0}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 5m, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 7 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
  covers: {type: enum, title: Period, description: "The period that each run covers. The schedule must fire at most once for each.", choices: [day, previous-hour, previous-day, previous-week, previous-month], example: previous-day}
check: |
  #!/bin/bash
  #include check.sh
  #include psql-1.sh
  if [ "$ENGINE" = mysql ]; then
    MYSQL_PWD=$PASSWORD HOST=${HOST:-localhost}
  #include mysql-1.sh
  fi
  #include table-1.sh
  need "the time zone $COLUMN_TIMEZONE is known" is_time_zone "$COLUMN_TIMEZONE"
  need_program "$client" && need "the login to the database $DATABASE works" query "SELECT 1" || exit
  need "the table $TABLE has dates or timestamps in the column $COLUMN" column_kind
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  covers: "{{covers}}"
  timeout: "{{timeout}}"
  retry_policy: {max_attempts: 1}
  dispatch:
    type: command
    command:
      labels: "{{worker_labels}}"
      user: "{{run_as}}"
      env:
        PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
        ENGINE: "{{engine}}"
        DATABASE: "{{database}}"
        HOST: "{{host}}"
        PORT: "{{port}}"
        USERNAME: "{{username}}"
        PASSWORD: "{{password}}"
        SCHEMA: "{{schema}}"
        TABLE: "{{table}}"
        COLUMN: "{{column}}"
        COLUMN_TIMEZONE: "{{column_timezone}}"
        MAX_AGE: "{{max_age}}"
        MIN_ROWS: "{{min_rows}}"
        MIN_PERIOD_ROWS: "{{min_period_rows}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include report-1.sh
        #include psql-1.sh
        if [ "$ENGINE" = mysql ]; then
          MYSQL_PWD=$PASSWORD HOST=${HOST:-localhost}
        #include mysql-1.sh
        fi
        #include table-1.sh
        day=86400 clock_tolerance=300

        # seconds_in DURATION, such as 1d12h
        seconds_in() {
          local rest=$1 total=0
          local -A units=([d]=$day [h]=3600 [m]=60 [s]=1)
          while [[ $rest =~ ^([0-9]+)([dhms])(.*) ]]; do
            total=$((total + 10#${BASH_REMATCH[1]} * ${units[${BASH_REMATCH[2]}]}))
            rest=${BASH_REMATCH[3]}
          done
          echo "$total"
        }
        # A time that the clocks have skipped is read with the zone's current offset.
        unix_time() { date -d "$1" +%s 2>/dev/null || date -d "$1 $(date +%z)" +%s; }
        add_days() { date -u -d "$1 +$2 days" +%F; }
        has_period() { [ -n "${CHRONOS_PERIOD_START:-}" ]; }

        is_time_zone "$COLUMN_TIMEZONE" || fail "the time zone $COLUMN_TIMEZONE is unknown. Use an IANA name."
        if ((MIN_PERIOD_ROWS)) && ! has_period; then
          fail "min_period_rows is set, but the job covers no period. Set covers, for example to previous-day."
        fi
        kind=$(column_kind)
        export TZ=$COLUMN_TIMEZONE
        if [ "$kind" = instant ]; then TZ=UTC; fi
        format='+%F %T'
        if [ "$kind" = date ]; then format=+%F; fi

        in_period=false
        if has_period; then
          start=$(unix_time "$CHRONOS_PERIOD_START") end=$(unix_time "$CHRONOS_PERIOD_END")
          days=$(((end - start + day / 2) / day))
          if [ "$kind" != date ]; then
            in_period="$column >= '$(date -d "@$start" "$format")' AND $column < '$(date -d "@$end" "$format")'"
          elif ((days)); then
            in_period="$column >= '$CHRONOS_DATE' AND $column < '$(add_days "$CHRONOS_DATE" "$days")'"
          else
            fail "the column $COLUMN has dates, so the rows of an hour cannot be counted. Cover a day or more."
          fi
        fi

        # One value in the future would make the table look fresh for ever. The lower bound leaves
        # out -infinity and 0000-00-00.
        now=$(date +%s)
        latest=$(date -d "@$((now + clock_tolerance))" "$format")
        result=$(query "SELECT count(*),
          count(CASE WHEN $in_period THEN 1 END),
          count(CASE WHEN $column > '$latest' THEN 1 END),
          max(CASE WHEN $column > '1000-01-01' AND $column <= '$latest' THEN $column END)
          FROM $table")
        IFS=$'\t' read -r rows period_rows future_rows newest <<<"$result"

        problems=()
        # judge IS_MET ACTUAL EXPECTED
        judge() {
          if (($1)); then echo "Passed: $2, expected $3"; else problems+=("$2, expected $3"); fi
        }
        report rows "$rows"
        judge $((rows >= MIN_ROWS)) "the row count is $rows" "at least $MIN_ROWS"
        if has_period; then
          report period_rows "$period_rows"
          judge $((period_rows >= MIN_PERIOD_ROWS)) "the row count for $CHRONOS_DATE is $period_rows" "at least $MIN_PERIOD_ROWS"
        fi
        if ((future_rows)); then
          warn "$COLUMN is in the future in $future_rows of the rows, which do not count as fresh. Check the data and column_timezone."
        fi
        if [ "$newest" = NULL ]; then
          problems+=("$COLUMN has no value up to now, expected one at most $MAX_AGE old")
        else
          if [ "$kind" = date ]; then since=$(unix_time "$(add_days "$newest" 1) 00:00"); else since=$(unix_time "$newest"); fi
          age=$((now > since ? now - since : 0))
          report age_seconds "$age"
          actual="the newest $COLUMN is $((age / 3600))h$((age / 60 % 60))m$((age % 60))s old ($newest)"
          judge $((age <= $(seconds_in "$MAX_AGE"))) "$actual" "at most $MAX_AGE"
        fi
        if ((${#problems[@]})); then
          message=$(printf '; %s' "${problems[@]}")
          fail "the table $TABLE failed its check: ${message#; }"
        fi
