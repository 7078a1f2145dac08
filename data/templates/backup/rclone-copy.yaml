category: backup
name: rclone-copy
version: "3.0.0"
changes: >-
  A run that makes no verified copy fails, also if the copy is far smaller. Takes several
  directories and exclude, and a file that changes is no warning.
title: Cloud storage copy with rclone
description: >-
  Copies new and changed files to S3, Google Drive, Backblaze B2 or any other storage that rclone
  supports.
icon: cloud_upload
tags: [files, sync, s3, offsite, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The program rclone (Debian package rclone). For SFTP, FTP or a local disk, use version 1.63 or
    later, because earlier ones lose a file's previous copy if its transfer fails.
  - Owners, permissions and empty directories are not copied.
  - A remote that was set up with rclone config, in a file that the operating system user can read.
documentation: https://rclone.org/commands/rclone_copy/
variables:
  source: {title: Directories to copy, description: "Absolute paths, on separate lines or separated by commas. The run fails if one is empty.", required: true, example: /srv/app, pattern: "/.*(\\n+/.*)*\\n*", max: 4096}
  destination: {title: Destination, description: "The name of a remote, a colon and a path.", required: true, example: "s3:acme-backups/app", pattern: "[^-/][^/]*:.+"}
  delete: {type: boolean, title: Delete files that are no longer in the source, description: "Also deletes all other files at the destination.", default: false}
  config_file: {title: Configuration file, description: "If empty, rclone uses its default file.", example: /etc/rclone.conf, pattern: "/.+"}
  exclude: {title: Files to leave out, description: "Patterns, on separate lines or separated by commas. A name matches at any depth, and a path such as var/cache starts at the source.", example: "node_modules, *.tmp, var/cache", max: 4096}
  extra_options: {title: Further options for rclone, description: "Separated by spaces. Quotes work as in a shell.", example: "--bwlimit=10M"}
  min_size_percent: {type: integer, title: "Minimum size, as a percentage of the last verified copy", description: "After a smaller copy, the run fails and the older copies stay. 0 accepts any size.", default: 50, min: 0, max: 100}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 4 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  #include backup-helpers-1.sh
  #include backup-source-2.sh
  #include check-source-1.sh
  need_source
  need_program rclone || exit
  if [ -n "$CONFIG_FILE" ]; then need_readable "$CONFIG_FILE" && export RCLONE_CONFIG=$CONFIG_FILE || exit; fi
  # Status 3 means that the directory does not exist yet.
  can_list() { rclone lsd --low-level-retries=1 --contimeout=10s "${extra_options[@]}" -- "$DESTINATION" >/dev/null || (($? == 3)); }
  need "$DESTINATION can be reached" can_list
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  timeout: "{{timeout}}"
  retry_policy: {max_attempts: 1}
  inputs:
    - {name: accept_change, type: boolean, default: false, description: Accept a far smaller copy or a different disk in this run.}
  dispatch:
    type: command
    command:
      labels: "{{worker_labels}}"
      user: "{{run_as}}"
      env:
        PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
        SOURCE: "{{source}}"
        EXTRA_OPTIONS: "{{extra_options}}"
        EXCLUDE: "{{exclude}}"
        DESTINATION: "{{destination}}"
        DELETE: "{{delete}}"
        CONFIG_FILE: "{{config_file}}"
        MIN_SIZE_PERCENT: "{{min_size_percent}}"
        ACCEPT_CHANGE: "${{ inputs.accept_change }}"
      run: |
        #!/bin/bash
        #include backup-helpers-1.sh
        #include backup-2.sh
        #include backup-notes-1.sh
        #include backup-source-2.sh
        #include backup-mirror-2.sh

        if [ -n "$CONFIG_FILE" ]; then export RCLONE_CONFIG=$CONFIG_FILE; fi
        # Older versions of rclone ignore these variables, but would refuse the options.
        export RCLONE_PARTIAL_SUFFIX=.part$job_hash RCLONE_LOCAL_NO_CHECK_UPDATED=true
        # This remote presents each link of the source as a file NAME.rclonelink, which any storage accepts.
        export RCLONE_CONFIG_CHRONOSSOURCE_TYPE=local RCLONE_CONFIG_CHRONOSSOURCE_LINKS=true

        mirror() { rclone "$@" "${extra_options[@]}" --filter-from=<(filter_rules) -- chronossource:. "$DESTINATION"; }

        filter_rules() {
          local pattern
          for pattern in "${excluded[@]}"; do printf -- '- %s\n' "$pattern" "$pattern.rclonelink" "$pattern/**"; done
          ((${#members[@]} > 1)) || return 0
          printf '%s\n' "${members[@]#.}" | escape_pattern | sed 's|.*|+ &/**|'
          echo '- **'
        }

        clear_leftovers() {
          if [[ $(rclone backend features -- "$DESTINATION" 2>/dev/null) == *'"PartialUploads": true'* ]]; then
            rclone delete --retries=1 --include="*$RCLONE_PARTIAL_SUFFIX" -- "$DESTINATION" 2>/dev/null || true
          fi
        }

        # Status 3 means that the directory does not exist yet.
        measure_mirror() {
          local size
          size=$(rclone size --quiet --json -- "$DESTINATION" 2>&1) || { (($? == 3)) && return; fail "$size"; }
          [[ $size =~ \"count\":([0-9]+),\"bytes\":([0-9]+) ]] || fail "rclone size returned $size"
          mirror_files=${BASH_REMATCH[1]} mirror_bytes=${BASH_REMATCH[2]}
        }

        is_mirror_empty() {
          local names
          names=$(rclone lsf --retries=1 --exclude=/lost+found/ -- "$DESTINATION" 2>/dev/null) || (($? == 3)) || return
          [ -z "$names" ]
        }

        # rclone has no exit status for files that were deleted meanwhile, so its errors are read.
        allow_deleted_files() {
          local log errors
          if log=$("$@" 2>&1); then grep -v ' ERROR : ' <<<"$log" || true; return; fi
          # An empty source checksum follows another error, which says why the file could not be read.
          # After any error, rclone leaves its deletions to the next run.
          errors=$(grep ' ERROR : ' <<<"$log" | grep -v -e ' ERROR : Attempt ' -e ': corrupted on transfer: .* "" vs ' \
            -e ': not deleting [a-z]* as there were IO errors$') || true
          deleted_file="(l?stat|open|readdirent) $(sed 's/[^[:alnum:]/]/./g' <<<"${PWD%/}")/.*: no such file or directory$"
          deleted_directory=': error reading source directory: directory not found$'
          if [ -n "$errors" ] && ! grep -vE "$deleted_file|$deleted_directory" <<<"$errors" >/dev/null; then
            log_count "Attempts to copy a file that had been deleted" "$errors"
          else
            echo "$log" >&2
            return 1
          fi
        }

        transfer() {
          allow_deleted_files mirror copy --stats-log-level=NOTICE --stats-one-line \
            ${replaced:+--suffix="$replaced"} || is_complete=false
        }

        # rclone has compared the checksum of each file that it transferred. It fails if it finds differences.
        differences() {
          local paths
          if $is_empty; then return; fi
          set -- check --quiet --one-way --size-only --differ=- --missing-on-dst=-
          # Each difference is also logged as an error, so the log is shown only if there is none.
          paths=$(mirror "$@" 2>/dev/null) || [ -n "$paths" ] || paths=$(mirror "$@") || [ -n "$paths" ] || return
          echo "$paths"
        }

        # A sync also copies new files, and would delete nothing afterwards if one of them vanished.
        delete_extra_files() {
          allow_deleted_files mirror sync --ignore-existing --delete-before --exclude-from=<(linked_contents)
        }

        restore_command() {
          echo "(rmdir restored 2>/dev/null; mkdir restored) && $(quoted rclone copy ${CONFIG_FILE:+--config "$CONFIG_FILE"} "$DESTINATION") :local,links:restored"
        }

        back_up
