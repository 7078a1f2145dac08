category: maintenance
name: rotate-logs
version: "1.1.0"
title: Log rotation
description: >-
  Compresses and empties the log files in a directory with logrotate, and deletes the oldest copies.
  The application does not need a restart.
changes: >-
  A log that is skipped because it is a link is a warning. All copies beyond the limit are deleted.
  The run reports the rotated files and bytes as metrics.
icon: history
tags: [logrotate, logs, cleanup, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The program logrotate (Debian package logrotate).
  - Write access to the log files and their directory. If other users can write to the directory,
    run the job as its owner instead of root.
  - Lines that are written between copying and emptying a file can be lost.
documentation: https://man7.org/linux/man-pages/man8/logrotate.8.html
variables:
  directory: {title: Log directory, description: "Use an absolute path.", required: true, example: /var/log/shop, pattern: "/.*"}
  files: {title: File names, description: "A pattern that ends with an extension. The run fails if no file matches.", default: "*.log", pattern: "[A-Za-z0-9_.*?-]*[A-Za-z_-]"}
  keep: {type: integer, title: Copies to keep, default: 14, min: 1, max: 1000}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 1h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 0 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  need_program logrotate
  need_directory "$DIRECTORY" && cd "$DIRECTORY" || exit
  for log in $FILES; do need "$log exists, and $(id -un) can write to it" test -w "./$log"; done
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
        KEEP: "{{keep}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include report-1.sh
        cd "${DIRECTORY:?}"
        work=$(mktemp -d)
        trap 'rm -r "$work"' EXIT
        printf '"./%s" {\nrotate %d\ncopytruncate\ncompress\nnotifempty\n}\n' "$FILES" "$KEEP" >"$work/config"
        chmod 600 "$work/config"
        logs=($FILES) sizes=()
        for log in "${logs[@]}"; do sizes+=("$(stat -c %s "./$log" 2>/dev/null || echo 0)"); done
        logrotate --force --state="$work/state" "$work/config"

        files=0 bytes=0
        for index in "${!logs[@]}"; do
          log=./${logs[index]}
          if [ -L "$log" ] || [ -n "$(find "$log" -prune -type f -links +1 -size +0)" ]; then
            warn "${log#./} was not rotated, because it is a symbolic link or has several hard links."
          elif [ -f "$log" ]; then
            files=$((files + (sizes[index] > 0))) bytes=$((bytes + sizes[index]))
            for copy in "$log".*.gz; do
              # This job never numbers a copy above 1000. A larger number may be a date.
              if [[ ${copy#"$log"} =~ ^\.([1-9][0-9]{0,2}|1000)\.gz$ ]] && ((BASH_REMATCH[1] > KEEP)); then
                rm -v "$copy"
              fi
            done
          fi
        done
        report files "$files"
        report bytes "$bytes"
