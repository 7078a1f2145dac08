category: data-pipeline
name: dbt-build
version: "1.0.0"
title: dbt build
description: >-
  Builds and tests the models of a dbt Core project. The run fails if a model or a test fails, or if
  the selection matches nothing.
icon: account_tree
tags: [sql, transform, warehouse, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - dbt Core 1.8 or later with the adapter for your database, and the project's packages (dbt deps).
  - A profiles.yml in the project or in ~/.dbt. It can read the password with
    env_var('DBT_ENV_SECRET_PASSWORD').
documentation: https://docs.getdbt.com/reference/commands/build
variables:
  project: {title: Project directory, description: "Use an absolute path.", required: true, example: /srv/analytics, pattern: "/.*"}
  select: {title: Selection, description: "If empty, the whole project is built.", example: "tag:nightly"}
  target: {title: Target, description: "If empty, the default target of the profile is used.", example: prod}
  password: {type: secret, title: Password secret, description: "A reference to a stored secret, which dbt receives as DBT_ENV_SECRET_PASSWORD.", example: "${secret:warehouse}"}
  dbt: {title: dbt program, description: "To use a virtual environment, give the absolute path of the program in it.", default: dbt, example: /srv/analytics/.venv/bin/dbt, pattern: "/.+|[A-Za-z][A-Za-z0-9._-]*"}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 4h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 5 * * *"}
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
        PROJECT: "{{project}}"
        SELECT: "{{select}}"
        TARGET: "{{target}}"
        DBT: "{{dbt}}"
        DBT_ENV_SECRET_PASSWORD: "{{password}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        cd "${PROJECT:?}"
        options=(--no-use-colors --warn-error-options='{"error": ["NoNodesForSelectionCriteria"]}')
        if [ -n "$SELECT" ]; then options+=(--select="$SELECT"); fi
        if [ -n "$TARGET" ]; then options+=(--target="$TARGET"); fi
        "$DBT" build "${options[@]}"
