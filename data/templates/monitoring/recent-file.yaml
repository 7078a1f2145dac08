category: monitoring
name: recent-file
version: "1.1.0"
title: Recent file check
description: >-
  Fails unless a directory has a recent file that is not empty. Use it to notice that an export or
  another system's backup has stopped.
changes: >-
  The run reports the size of the file that it found as a metric.
icon: schedule
tags: [freshness, stale, files, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - GNU find, and read access to the directory.
documentation: https://www.gnu.org/software/findutils/manual/html_mono/find.html
variables:
  directory: {title: Directory, description: "Use an absolute path.", required: true, example: /srv/incoming, pattern: "/.*"}
  files: {title: File names, description: "A pattern such as *.csv.", default: "*", pattern: "[^/\n]+"}
  hours: {type: integer, title: Maximum age in hours, default: 26, min: 1, max: 100000}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 5m, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 8 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  need_program find
  need_readable "$DIRECTORY/"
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
        HOURS: "{{hours}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include report-1.sh
        cd "${DIRECTORY:?}"
        recent=$(find . -type f -name "$FILES" ! -empty -mmin "-$((HOURS * 60))" -print -quit)
        if [ -z "$recent" ]; then
          echo "No file named $FILES in $DIRECTORY was written in the last $HOURS hours." >&2
          exit 1
        fi
        report bytes "$(stat -c %s "$recent")"
        echo "Found $recent"
