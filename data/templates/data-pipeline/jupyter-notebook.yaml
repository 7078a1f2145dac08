category: data-pipeline
name: jupyter-notebook
version: "2.0.0"
title: Jupyter notebook
description: >-
  Runs all cells of a notebook with papermill, from the job's code or on the machine. The run stores
  the executed notebook, and fails if a cell fails.
changes: >-
  The notebook can be in the job's code, and the job can cover a period. With either, the notebook
  gets the parameter day. The executed notebook is a file of the run, so the copy is optional.
icon: book_2
tags: [papermill, ipynb, python, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - Code that declares the packages that the notebook imports. Without code, the machine needs
    those, papermill and ipykernel.
  - To override the notebook's defaults, give the cell that sets them the tag parameters.
documentation: https://papermill.readthedocs.io/en/latest/usage-execute.html
variables:
  notebook: {type: path, title: Notebook, description: "A path in the job's code, or an absolute path.", required: true, example: /srv/reports/sales.ipynb, pattern: "/[^{}\n]+|[^{}\"']+\\.ipynb"}
  output: {title: Copy with the results, description: "An absolute path for a further copy, which each run replaces.", example: /srv/reports/sales-latest.ipynb, pattern: "/[^{}\n]+"}
  parameters: {title: Parameters, description: "YAML, with one parameter per line. A job with code or a period also passes day, and with a period, period_start and period_end.", example: "region: emea", max: 4000}
  papermill: {title: papermill program, description: "With code, keep the default. Otherwise, to use a virtual environment, give the absolute path of the program in it.", default: papermill, example: /srv/reports/.venv/bin/papermill, pattern: "/.+|[A-Za-z][A-Za-z0-9._-]*"}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 2h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 6 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
  covers: {type: enum, title: Period, description: "The period that each run covers. The schedule must fire at most once for each.", choices: [day, previous-hour, previous-day, previous-week, previous-month], example: previous-day}
check: |
  #!/bin/bash
  #include check.sh
  #include project-1.sh
  need_program "$PAPERMILL"
  notebook=$(absolute_path "$NOTEBOOK") || exit
  need_readable "$notebook"
  if [ -n "$OUTPUT" ]; then
    need_directory "${OUTPUT%/*}/"
    need "the copy does not overwrite the notebook" test ! "$notebook" -ef "$OUTPUT"
  fi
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
        NOTEBOOK: "{{notebook}}"
        OUTPUT: "{{output}}"
        PARAMETERS: "{{parameters}}"
        PAPERMILL: "{{papermill}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include report-1.sh
        #include project-1.sh
        notebook=$(absolute_path "$NOTEBOOK")
        if [ "$notebook" -ef "$OUTPUT" ]; then
          echo "The copy would overwrite the notebook. Choose another file for it." >&2
          exit 1
        fi
        if [ -z "$OUTPUT" ] && ! can_store_files; then
          echo "Error: this machine cannot store a run's files. Upgrade its worker, or set output." >&2
          exit 1
        fi
        programs=${PAPERMILL%/*}
        if [ -e "$programs/../pyvenv.cfg" ] || [ -d "$programs/../conda-meta" ]; then PATH=$programs:$PATH; fi
        cd "${notebook%/*}/"

        options=(--no-progress-bar --log-output)
        # The kernel that a notebook names exists on its author's machine, not in the locked environment.
        if [[ $NOTEBOOK != /* ]]; then options+=(--kernel=python3); fi
        parameters=()
        if passes_dates; then
          parameters+=(--parameters_yaml="$(dates_as_json)")
          # Without a tagged cell, papermill sets the dates first, and the notebook's own line wins.
          fixed_date='(^ *|: *)"(day|period_start|period_end) *= *[^=]*(20[0-9][0-9]-|today|now\()'
          if ! grep -qE '"parameters" *(,|\]|$)' "$notebook" && line=$(grep -m 1 -oE "$fixed_date" "$notebook"); then
            echo "Error: the notebook would ignore the run's date, because of the line ${line#*\"}. Give its cell the tag parameters." >&2
            exit 1
          fi
        fi
        if [ -n "$PARAMETERS" ]; then
          parameters+=(--parameters_yaml="$PARAMETERS")
          # Any other error is reported by the real run below.
          log=$("$PAPERMILL" --prepare-only "${options[@]}" --parameters_yaml="$PARAMETERS" -- "$notebook" /dev/null 2>&1) || true
          sed -n 's/^Passed unknown parameter: //p' <<<"$log" | while read -r name; do
            if ! sed 's/\\[nt]/ /g' "$notebook" | grep -wF -- "$name" >/dev/null; then
              echo "The notebook has no parameter $name. Correct its name, or remove it." >&2
              exit 1
            fi
            warn "papermill did not find $name in a cell with the tag parameters, so it may have no effect."
          done
        fi

        stored=${CHRONOS_FILES:-}/${notebook##*/}
        output_checksum() { cksum "$OUTPUT" 2>/dev/null || true; }
        # papermill can fail before it replaces the copy of an earlier run.
        store_new_output() {
          if [ "$(output_checksum)" = "$earlier_checksum" ]; then return 0; fi
          cp "$OUTPUT" "$stored" || warn "The executed notebook could not be stored with the run."
        }
        if [ -n "$OUTPUT" ] && can_store_files; then
          earlier_checksum=$(output_checksum)
          trap store_new_output EXIT
        fi
        "$PAPERMILL" "${options[@]}" "${parameters[@]}" -- "$notebook" "${OUTPUT:-$stored}"
