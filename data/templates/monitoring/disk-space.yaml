category: monitoring
name: disk-space
version: "1.1.0"
title: Disk space check
description: >-
  Fails if a file system has used too much of its space or its inodes, so that your alert rules
  notify you.
changes: >-
  The run reports both percentages as metrics.
icon: hard_drive
tags: [df, full, storage, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - GNU df. To check several machines, create one job for each worker.
documentation: https://www.gnu.org/software/coreutils/manual/html_node/df-invocation.html
variables:
  directory: {title: Path, description: Any absolute path on the file system., default: /, pattern: "/.*"}
  limit: {type: integer, title: Maximum usage in percent, default: 90, min: 0, max: 99}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 1m, min: 1s}
  schedule: {type: cron, title: Schedule, default: "*/15 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  need_program df && need "df can measure $DIRECTORY" df --output=pcent,ipcent -- "$DIRECTORY"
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
        LIMIT: "{{limit}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include report-1.sh
        usage=$(df --output=pcent,ipcent -- "$DIRECTORY" | tail -n 1 | tr -d %)
        read -r space inodes <<<"$usage"
        inodes=${inodes/-/0}  # some file systems have no limit on inodes
        report space_percent "$space"
        report inodes_percent "$inodes"
        echo "$DIRECTORY uses $space% of its space and $inodes% of its inodes. The limit is $LIMIT%."
        [ "$space" -le "$LIMIT" ] && [ "$inodes" -le "$LIMIT" ]
