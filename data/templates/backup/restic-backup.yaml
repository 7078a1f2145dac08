category: backup
name: restic-backup
version: "3.0.0"
changes: >-
  A run that makes no verified copy fails, also if the copy is far smaller. Takes several
  directories and exclude, and a file that changes is no warning.
title: restic backup
description: >-
  A workflow that backs up a directory to an encrypted restic repository, checks the repository, and
  then removes old snapshots.
icon: backup
tags: [files, snapshot, s3, workflow, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The program restic (Debian package restic), and a repository that was created with restic init.
  - Read access to all files. If one cannot be read, the run fails and its snapshot gets the tag
    incomplete.
  - The repository's password, stored as a secret. Enter it as ${secret:NAME}.
documentation: https://restic.readthedocs.io/en/stable/040_backup.html
variables:
  source: {title: Directories to back up, description: "Absolute paths, on separate lines or separated by commas. The run fails if one is empty.", required: true, example: /srv/app, pattern: "/.*(\\n+/.*)*\\n*", max: 4096}
  repository: {title: Repository, description: "An absolute path, or a location that starts with sftp:, s3: or rest:.", required: true, example: /mnt/backup/restic, pattern: "(/|[a-z0-9]+:).+"}
  password: {type: secret, title: Password secret, description: "A reference to the stored secret that has the repository's password.", required: true, example: "${secret:restic}"}
  access_key: {type: secret, title: S3 access key ID secret, description: "A reference to a stored secret. Needed only for S3.", example: "${secret:s3-key-id}"}
  secret_key: {type: secret, title: S3 secret access key secret, description: "A reference to a stored secret. Needed only for S3.", example: "${secret:s3-key}"}
  keep_daily: {type: integer, title: Daily snapshots to keep, default: 7, min: 1}
  keep_weekly: {type: integer, title: Weekly snapshots to keep, default: 4, min: 0}
  keep_monthly: {type: integer, title: Monthly snapshots to keep, default: 6, min: 0}
  check_percent: {type: integer, title: Percentage of the data to read back as a check, default: 5, min: 1, max: 100}
  exclude: {title: Files to leave out, description: "Patterns, on separate lines or separated by commas. A name matches at any depth, and a path such as var/cache starts at the source.", example: "node_modules, *.tmp, var/cache", max: 4096}
  extra_options: {title: Further options for restic backup, description: "Separated by spaces. Quotes work as in a shell.", example: "--one-file-system --exclude-caches"}
  min_size_percent: {type: integer, title: "Minimum size, as a percentage of the last verified copy", description: "After a smaller copy, the run fails and the older copies stay. 0 accepts any size.", default: 50, min: 0, max: 100}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 12h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 1 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  #include backup-helpers-1.sh
  #include backup-source-2.sh
  #include check-source-1.sh
  need_source
  need_program restic && need "the repository exists, and the password opens it" restic --no-lock --no-cache cat config
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  timeout: "{{timeout}}"
  retry_policy: {max_attempts: 1}
  inputs:
    - {name: accept_change, type: boolean, default: false, description: Accept a far smaller copy or a different disk in this run.}
  kind: workflow
  nodes:
    backup:
      type: script
      timeout: "{{timeout}}"
      retry_policy: {max_attempts: 1}
      config:
        labels: "{{worker_labels}}"
        user: "{{run_as}}"
        env:
          PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
          RESTIC_REPOSITORY: "{{repository}}"
          RESTIC_PASSWORD: "{{password}}"
          AWS_ACCESS_KEY_ID: "{{access_key}}"
          AWS_SECRET_ACCESS_KEY: "{{secret_key}}"
          SOURCE: "{{source}}"
          EXTRA_OPTIONS: "{{extra_options}}"
          EXCLUDE: "{{exclude}}"
        run: |
          #!/bin/bash
          #include backup-helpers-1.sh
          #include backup-2.sh
          #include backup-source-2.sh
          #include restic-1.sh
          #include restic-copies-1.sh

          clear_leftovers() { command restic unlock --quiet; }

          make_copy() {
            local status=0 top pattern options=()
            measure_source
            find_outside_links
            top=$(escape_pattern <<<"${PWD%/}")
            for pattern in "${excluded[@]}"; do options+=(--exclude="$top$pattern"); done
            restic backup "${extra_options[@]}" "${options[@]}" --tag="$unverified_tag" -- "${sources[@]}" \
              2> >(grep --line-buffered '^Waiting' >&2) || status=$?
            # Status 3 means that the snapshot lacks files that could not be read.
            if ((status == 3)) && ! grep -qvE 'no such file or directory$|^Warning: at least one' <<<"$errors"; then
              log_count "Files deleted during the backup" "$(sed '$d' <<<"$errors")"
              status=0 errors=
            fi
            [ -z "$errors" ] || echo "$errors" >&2
            ((status == 0 || status == 3)) || exit $status
            if ((status == 3)); then
              is_complete=false
              select_newest "$unverified_tag"
              restic tag --add=incomplete "$snapshot"
            fi
            select_newest "$unverified_tag"
            report files "$files"
            report bytes "$bytes"
          }

          copy_step
    check:
      type: script
      timeout: "{{timeout}}"
      retry_policy: {max_attempts: 1}
      config:
        labels: "{{worker_labels}}"
        user: "{{run_as}}"
        env:
          PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
          RESTIC_REPOSITORY: "{{repository}}"
          RESTIC_PASSWORD: "{{password}}"
          AWS_ACCESS_KEY_ID: "{{access_key}}"
          AWS_SECRET_ACCESS_KEY: "{{secret_key}}"
          MIN_SIZE_PERCENT: "{{min_size_percent}}"
          ACCEPT_CHANGE: "${{ inputs.accept_change }}"
          CHECK_PERCENT: "{{check_percent}}"
          SOURCE: "{{source}}"
          EXCLUDE: "{{exclude}}"
        run: |
          #!/bin/bash
          #include backup-helpers-1.sh
          #include backup-2.sh
          #include backup-notes-1.sh
          #include backup-source-2.sh
          #include restic-1.sh
          #include restic-copies-1.sh

          clear_leftovers() { :; }
          verify_copy() { restic check --read-data-subset="$CHECK_PERCENT%"; }
          bytes_of() { restic stats --json "$1" | sed -n 's/.*"total_size":\([0-9]*\).*/\1/p'; }

          compare_sizes() {
            local last new_bytes old_bytes=0
            last=$(snapshots --tag="$verified_tag" | tail -n 1)
            new_bytes=$(bytes_of "$snapshot")
            if [ -n "$last" ]; then old_bytes=$(bytes_of "$last"); fi
            ((new_bytes > 0)) || is_empty=true
            compare bytes "$new_bytes" "$old_bytes"
          }

          # Changing a snapshot's tags gives it a new ID.
          mark_verified() {
            restic tag --set="$verified_tag" "$snapshot"
            select_newest "$verified_tag"
          }

          select_newest "$unverified_tag"
          report_copy false
          verify_step
    prune:
      type: script
      timeout: "{{timeout}}"
      retry_policy: {max_attempts: 1}
      config:
        labels: "{{worker_labels}}"
        user: "{{run_as}}"
        env:
          PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
          RESTIC_REPOSITORY: "{{repository}}"
          RESTIC_PASSWORD: "{{password}}"
          AWS_ACCESS_KEY_ID: "{{access_key}}"
          AWS_SECRET_ACCESS_KEY: "{{secret_key}}"
          KEEP_DAILY: "{{keep_daily}}"
          KEEP_WEEKLY: "{{keep_weekly}}"
          KEEP_MONTHLY: "{{keep_monthly}}"
        run: |
          #!/bin/bash
          set -euo pipefail
          #include restic-1.sh

          all=$(snapshots --tag="$verified_tag" --tag="$unverified_tag")
          verified=$(snapshots --tag="$verified_tag")
          if [ "${all##*$'\n'}" != "${verified##*$'\n'}" ]; then
            echo "The newest snapshot is not verified, so none is removed."
            exit
          fi

          # Unverified snapshots do not count, and are removed once enough verified ones are newer.
          if (($(wc -l <<<"$verified") >= KEEP_DAILY)); then
            oldest_daily=$(tail -n "$KEEP_DAILY" <<<"$verified" | sed -n 1p)
            if outdated=$(sed "/$oldest_daily/,\$d" <<<"$all" | grep -vxF "$verified"); then restic forget $outdated; fi
          fi
          # By default, the snapshots from before a change of the sources would stay for ever.
          restic forget --prune --group-by=host --tag="$verified_tag" --keep-daily="$KEEP_DAILY" \
            --keep-weekly="$KEEP_WEEKLY" --keep-monthly="$KEEP_MONTHLY"
  edges: [backup -> check, check -> prune]
