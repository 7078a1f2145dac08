category: backup
name: rclone-copy
version: "1.0.0"
title: Cloud storage copy with rclone
description: >-
  Copies new and changed files to S3, Google Drive, Backblaze B2 or any other storage that rclone
  supports.
icon: cloud_upload
tags: [files, sync, s3, offsite, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The program rclone (Debian package rclone).
  - A remote that was set up with rclone config, in a file that the operating system user can read.
documentation: https://rclone.org/commands/rclone_copy/
variables:
  source: {title: Directory to copy, description: "The run fails if it is empty. Use an absolute path.", required: true, example: /srv/app, pattern: "/.*"}
  destination: {title: Destination, description: "The name of a remote, a colon and a path.", required: true, example: "s3:acme-backups/app", pattern: "[^-/][^/]*:.+"}
  delete: {type: boolean, title: Delete files that are no longer in the source, description: "Also deletes all other files at the destination.", default: false}
  config_file: {title: Configuration file, description: "If empty, rclone uses its default file.", example: /etc/rclone.conf, pattern: "/.+"}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 4 * * *"}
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
        SOURCE: "{{source}}"
        DESTINATION: "{{destination}}"
        DELETE: "{{delete}}"
        CONFIG_FILE: "{{config_file}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        cd "${SOURCE:?}"
        if [ -z "$(ls -A)" ]; then
          echo "$SOURCE is empty. Check that its file system is mounted." >&2
          exit 1
        fi

        if [ -n "$CONFIG_FILE" ]; then export RCLONE_CONFIG=$CONFIG_FILE; fi
        if [ "$DELETE" = true ]; then action=sync; else action=copy; fi
        rclone "$action" --stats-log-level=NOTICE --stats-one-line -- . "${DESTINATION:?}"
