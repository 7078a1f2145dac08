category: data-pipeline
name: dbt-build
version: "2.0.0"
title: dbt build
description: >-
  Builds and tests a dbt Core project, from the job's code or on the machine. The run stores each
  model's and test's result as a table and as metrics. It fails if a model or a test fails, or if
  the selection matches nothing.
changes: >-
  The project can be the job's code, and the job can cover a period. With either, dbt gets the
  variable day. The run stores dbt_results.csv, reports metrics of models and tests, and names the
  ones that failed.
icon: account_tree
tags: [sql, transform, warehouse, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - dbt Core 1.8 or later with the adapter for your database, among the packages of the job's code
    or on the machine. A project on the machine also needs its packages (dbt deps).
  - A profiles.yml in the project or in ~/.dbt. It can read the password with
    env_var('DBT_ENV_SECRET_PASSWORD').
documentation: https://docs.getdbt.com/reference/commands/build
variables:
  project: {type: path, title: Project directory, description: "A path in the job's code, or an absolute path.", default: ".", example: /srv/analytics}
  select: {title: Selection, description: "If empty, the whole project is built.", example: "tag:nightly"}
  target: {title: Target, description: "If empty, the default target of the profile is used.", example: prod}
  password: {type: secret, title: Password secret, description: "A reference to a stored secret, which dbt receives as DBT_ENV_SECRET_PASSWORD.", example: "${secret:warehouse}"}
  dbt: {title: dbt program, description: "If the job's code declares dbt, keep the default. Otherwise, to use a virtual environment, give the absolute path of the program in it.", default: dbt, example: /srv/analytics/.venv/bin/dbt, pattern: "/.+|[A-Za-z][A-Za-z0-9._-]*"}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 4h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 5 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
  covers: {type: enum, title: Period, description: "The period that each run covers. The schedule must fire at most once for each.", choices: [day, previous-hour, previous-day, previous-week, previous-month], example: previous-day}
check: |
  #!/bin/bash
  #include check.sh
  #include project-1.sh
  need_program "$DBT"
  project=$(absolute_path "$PROJECT") || exit
  need_readable "$project/dbt_project.yml" && cd "$project" || exit
  log_in() {
    "$DBT" debug --connection --no-use-colors --no-send-anonymous-usage-stats --log-level-file=none \
      --log-path="${TMPDIR:-/tmp}" ${TARGET:+"--target=$TARGET"} | tail -n 12
  }
  need "dbt can log in to the database" log_in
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
        PROJECT: "{{project}}"
        SELECT: "{{select}}"
        TARGET: "{{target}}"
        DBT: "{{dbt}}"
        DBT_ENV_SECRET_PASSWORD: "{{password}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include report-1.sh
        #include project-1.sh
        #include dbt-results-1.sh
        project=$(absolute_path "$PROJECT")
        cd "$project"
        if ! command -v "$DBT" >/dev/null; then
          echo "Error: the program $DBT was not found. Declare dbt's adapter, such as dbt-postgres, in the job's code, or install it on the machine." >&2
          exit 127
        fi
        options=(--no-use-colors)
        if passes_dates; then options+=(--vars="$(dates_as_json)"); fi
        if [ -n "$TARGET" ]; then options+=(--target="$TARGET"); fi

        # By default, dbt chooses the batches of a microbatch model by the clock.
        if [ -n "${CHRONOS_PERIOD_START:-}" ] && [ -z "${DBT_EVENT_TIME_START:-}" ]; then
          DBT_EVENT_TIME_START=$(date -u -d "$CHRONOS_PERIOD_START" +%FT%T)
          DBT_EVENT_TIME_END=$(date -u -d "$CHRONOS_PERIOD_END" +%FT%T)
          export DBT_EVENT_TIME_START DBT_EVENT_TIME_END
        fi

        is_in_code() { [[ $PROJECT != /* ]]; }
        declares_packages() { [ -e packages.yml ] || [ -e dependencies.yml ]; }
        if is_in_code && declares_packages && [ ! -d dbt_packages ]; then "$DBT" deps "${options[@]}"; fi

        if [ -n "$SELECT" ]; then options+=(--select="$SELECT"); fi
        output=$(mktemp)
        trap 'rm "$output"' EXIT
        started=$(date +%s)

        # dbt cancels its queries only on SIGINT, which a background process ignores without job control.
        trap 'kill -INT -- "-$!"; wait "$!" || true; report_results "$started" || true; exit 143' TERM
        exec 3> >(trap '' TERM; exec tee "$output")
        copier=$!
        set -m
        (trap '' TERM; exec "$DBT" build "${options[@]}") >&3 &
        set +m
        exec 3>&-
        status=0
        wait "$!" || status=$?
        trap - TERM
        for _ in {1..50}; do kill -0 "$copier" 2>/dev/null || break; sleep 0.1; done

        has_totals=false
        totals='PASS=([0-9]+) WARN=([0-9]+) ERROR=([0-9]+) SKIP=([0-9]+)'
        if [[ $(grep -F 'Done. PASS=' "$output") =~ $totals ]]; then
          has_totals=true
          read -r passed warned failed skipped <<<"${BASH_REMATCH[*]:1}"
          for name in passed warned failed skipped; do report "$name" "${!name}"; done
          if ((warned || skipped)); then warn "dbt warned about $warned nodes and skipped $skipped."; fi
        fi
        if ! report_results "$started" && "$has_totals"; then
          warn "The results of models and tests were not stored. That needs python3, and run_results.json in dbt's target path."
        fi
        if grep -q 'The selection criterion .* does not match any' "$output"; then
          echo "Error: part of the selection matches nothing. Check it with dbt list." >&2
          exit 1
        fi
        exit "$status"
