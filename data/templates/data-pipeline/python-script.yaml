category: data-pipeline
name: python-script
version: "2.0.0"
title: Python script
description: >-
  Runs a Python script from the job's code with its locked packages, or one that is on the machine.
  The run stores what the script writes to $CHRONOS_FILES, and fails on an exception or a nonzero
  exit status.
changes: >-
  The script can be in the job's code, and the job can cover a period.
icon: code
tags: [virtualenv, venv, uv, command, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - Code that declares its packages in uv.lock, pyproject.toml, requirements.txt or the script's
    inline metadata. Without code, the machine needs Python and the packages.
documentation: https://docs.python.org/3/using/cmdline.html
variables:
  script: {type: path, title: Script, description: "A path in the job's code, which runs in the code's top folder. A script with an absolute path runs in its own directory.", required: true, example: /srv/app/report.py, pattern: "/.*|[^\"']+"}
  arguments: {title: Arguments, description: "One argument per line, without quotes. If the job covers a period, ${{ run.period.date }} is its date.", max: 4000}
  python: {title: Python interpreter, description: "With code, keep the default. Otherwise, to use a virtual environment, give the absolute path of the program in it.", default: python3, example: /srv/app/.venv/bin/python, pattern: "/.+|[A-Za-z][A-Za-z0-9._-]*"}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 1h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 6 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
  covers: {type: enum, title: Period, description: "The period that each run covers. The schedule must fire at most once for each.", choices: [day, previous-hour, previous-day, previous-week, previous-month], example: previous-day}
check: |
  #!/bin/bash
  #include check.sh
  #include project-1.sh
  need_program "$PYTHON"
  script=$(absolute_path "$SCRIPT") || exit
  need_readable "$script"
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
        SCRIPT: "{{script}}"
        ARGUMENTS: "{{arguments}}"
        PYTHON: "{{python}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include project-1.sh
        script=$(absolute_path "$SCRIPT")
        arguments=()
        if [ -n "$ARGUMENTS" ]; then mapfile -t arguments < <(printf %s "$ARGUMENTS"); fi
        if [[ $PYTHON = /* ]]; then PATH=$PATH:${PYTHON%/*}; fi
        if [[ $SCRIPT = /* ]]; then cd "${SCRIPT%/*}/"; fi
        "$PYTHON" -u "$script" "${arguments[@]}"
