category: backup
name: rsync-mirror
version: "3.0.0"
changes: >-
  A run that makes no verified copy fails, also if the copy is far smaller. Takes several
  directories and exclude, and a file that changes is no warning. Works with a key that rrsync
  restricts.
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
    operating system user. The key may be restricted by rrsync.
documentation: https://download.samba.org/pub/rsync/rsync.1
variables:
  source: {title: Directories to copy, description: "Absolute paths, on separate lines or separated by commas. The run fails if one is empty.", required: true, example: /srv/app, pattern: "/.*(\\n+/.*)*\\n*", max: 4096}
  destination: {title: Destination, description: "An absolute path, or user@host:path.", required: true, example: "backup@nas.example.org:/backups/app", pattern: "/.+|[^-/][^/]*:.+"}
  delete: {type: boolean, title: Delete files that are no longer in the source, description: "Also deletes all other files at the destination.", default: false}
  exclude: {title: Files to leave out, description: "Patterns, on separate lines or separated by commas. A name matches at any depth, and a path such as var/cache starts at the source.", example: "node_modules, *.tmp, var/cache", max: 4096}
  ssh_options: {title: Options for ssh, example: "-p 2222 -i /etc/backup/key"}
  extra_options: {title: Further options for rsync, description: "Separated by spaces. Quotes work as in a shell.", example: "--bwlimit=10m"}
  min_size_percent: {type: integer, title: "Minimum size, as a percentage of the last verified copy", description: "After a smaller copy, the run fails and the older copies stay. 0 accepts any size.", default: 50, min: 0, max: 100}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  #include backup-helpers-1.sh
  #include backup-source-2.sh
  #include check-source-1.sh
  need_program rsync || exit
  #include rsync-1.sh
  need_source || exit
  if [[ $DESTINATION != /* ]]; then
    options=(--dry-run --exclude='*')
    if $DELETE; then options+=(--delete-after); fi
    need "$DESTINATION can be reached, and accepts the job's options" send "${options[@]}"
  elif [ -e "$DESTINATION" ]; then
    need_directory "$DESTINATION"
  else
    need_directory "$(dirname "$DESTINATION")"
  fi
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
        SSH_OPTIONS: "{{ssh_options}}"
        EXCLUDE: "{{exclude}}"
        DESTINATION: "{{destination}}"
        DELETE: "{{delete}}"
        MIN_SIZE_PERCENT: "{{min_size_percent}}"
        ACCEPT_CHANGE: "${{ inputs.accept_change }}"
      run: |
        #!/bin/bash
        #include backup-helpers-1.sh
        #include backup-2.sh
        #include backup-notes-1.sh
        #include backup-source-2.sh
        #include backup-mirror-2.sh
        #include rsync-1.sh

        partial=.partial-$job_hash

        mirror() {
          send --filter="protect /$partial/" --filter='protect /lost+found/' --filter='merge -' "$@" \
            < <(linked_contents | sed 's/^/protect /')
        }

        # Unfinished files have a directory of their own, which separates them from the user's.
        # partial_directory present|absent
        partial_directory() {
          local model status=0
          model=$(mktemp -d) || return
          [ "$1" = absent ] || mkdir "$model/$partial"
          rsync --recursive --delete --include="/$partial/***" --exclude='*' -- "$model/" "$DESTINATION/" \
            &>/dev/null || status=$?
          rm -r "$model"
          return $status
        }

        clear_leftovers() { partial_directory absent || true; }

        # A destination that accepts only uploads cannot be listed, so it never counts as empty.
        is_mirror_empty() {
          local names
          names=$(rsync --list-only --exclude=/lost+found -- "$DESTINATION/" 2>/dev/null) ||
            (($? == 23)) || return
          (($(wc -l <<<"$names") == 1))
        }

        measure_mirror() {
          mirror_files=$(mirror --dry-run --delete --itemize-changes |
            awk -v files="$files" '/^\*deleting .*[^\/]$/ { files++ } /^.[fL]\+/ { files-- } END { print files }') || true
          # A destination that accepts only uploads cannot be listed.
          mirror_bytes=$(rsync --list-only --recursive --no-human-readable -- "$DESTINATION/" 2>/dev/null |
            awk '/^-/ { bytes += $2 } END { printf "%.0f", bytes }') || true
        }

        transfer() {
          local status=0 options=(--stats)
          # rrsync refuses this path, unless the destination is its own directory.
          if partial_directory present && mirror --dry-run --exclude='*' --temp-dir="$partial" &>/dev/null; then
            options+=(--temp-dir="$partial")
          fi
          if [ -n "$replaced" ]; then options+=(--backup --backup-dir="$replaced"); fi
          # This lets a file replace a directory of the same name.
          if $DELETE && [ -z "$shrinkage" ]; then options+=(--force); fi
          mirror "${options[@]}" || status=$?
          # Status 23 means that only some files were not copied.
          ((status == 0 || status == 23)) || fail "rsync could not copy to $DESTINATION, and ended with status $status."
          ((status == 0)) || is_complete=false
        }

        differences() { mirror --dry-run --size-only --itemize-changes | sed -n 's/^[<>]f[^ ]* //p'; }
        delete_extra_files() { mirror --existing --ignore-existing --delete-after --verbose; }

        # A key that may only upload cannot restore.
        restore_command() {
          local options=(-aH "${connection[@]:1}")
          rsync --list-only --exclude='*' -- "$DESTINATION/" &>/dev/null || return 0
          if [ -n "$SSH_OPTIONS" ]; then options+=(-e "ssh $SSH_OPTIONS"); fi
          echo "(rmdir restored 2>/dev/null; mkdir restored) && $(quoted rsync "${options[@]}" "$DESTINATION/" restored)"
        }

        back_up
