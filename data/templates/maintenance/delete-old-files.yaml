category: maintenance
name: delete-old-files
version: "1.1.0"
title: Delete old files
description: >-
  Deletes the files in a directory and its subdirectories that have not been modified for a number
  of days, and lists them.
changes: >-
  The run reports the number of files as a metric.
icon: delete_sweep
tags: [cleanup, remove, find, tmp, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - Write access to the directory. Symbolic links and other file systems below it are left alone.
documentation: https://www.gnu.org/software/findutils/manual/html_mono/find.html
variables:
  directory: {title: Directory, description: "Use an absolute path.", required: true, example: /srv/app/exports, pattern: "/.*"}
  files: {title: File names, description: "A pattern such as *.csv.", default: "*", pattern: "[^/\n]+"}
  days: {type: integer, title: Minimum age in days, default: 30, min: 1, max: 36500}
  dry_run: {type: boolean, title: "Only list the files, without deleting them", default: false}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 1h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "30 3 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  need_program find
  need "$DIRECTORY is not the root directory" test ! "$DIRECTORY" -ef /
  if [ "$DRY_RUN" = true ]; then need_readable "$DIRECTORY"; else need_directory "$DIRECTORY"; fi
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
        DIRECTORY: "{{directory}}"
        FILES: "{{files}}"
        DAYS: "{{days}}"
        DRY_RUN: "{{dry_run}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include report-1.sh
        cd "${DIRECTORY:?}"
        if [ . -ef / ]; then
          echo "Refusing to delete files in the root directory. Choose a subdirectory." >&2
          exit 1
        fi
        if [ "$DRY_RUN" = true ]; then action=(-print0); else action=(-delete -print0); fi
        find . -xdev -type f -name "$FILES" -mmin "+$((DAYS * 24 * 60))" "${action[@]}" | {
          files=0
          while IFS= read -rd '' file; do echo "$file"; files=$((files + 1)); done
          report files "$files"
        }
