category: backup
name: rsync-mirror
version: "1.0.0"
title: Directory mirror with rsync
description: >-
  Copies new and changed files to another directory, or to another host over SSH. Earlier versions
  of a file are not kept.
icon: sync
tags: [files, sync, ssh, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The program rsync, on both hosts (Debian package rsync).
  - For another host, an SSH key without a passphrase and an entry in known_hosts, both for the
    operating system user.
documentation: https://download.samba.org/pub/rsync/rsync.1
variables:
  source: {title: Directory to copy, description: "The run fails if it is empty. Use an absolute path.", required: true, example: /srv/app, pattern: "/.*"}
  destination: {title: Destination, description: "An absolute path, or user@host:path.", required: true, example: "backup@nas.example.org:/backups/app", pattern: "/.+|[^-/][^/]*:.+"}
  delete: {type: boolean, title: Delete files that are no longer in the source, description: "Also deletes all other files at the destination.", default: false}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 * * * *"}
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
      success_codes: [0, 24]  # 24: a file was deleted from the source during the copy
      env:
        PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
        SOURCE: "{{source}}"
        DESTINATION: "{{destination}}"
        DELETE: "{{delete}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        cd "${SOURCE:?}"
        if [ -z "$(ls -A)" ]; then
          echo "$SOURCE is empty. Check that its file system is mounted." >&2
          exit 1
        fi

        options=(--archive --hard-links --protect-args --stats --rsh="ssh -o BatchMode=yes")
        if [ "$DELETE" = true ]; then options+=(--delete-after); fi
        rsync "${options[@]}" -- ./ "${DESTINATION:?}/"
