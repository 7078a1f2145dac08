category: backup
name: tar-archive
version: "3.0.0"
changes: >-
  A run that makes no verified copy fails, also if the copy is far smaller. Takes several
  directories and exclude, and a file that changes is no warning.
title: Directory backup with tar
description: >-
  Packs a directory into a compressed archive, compares the archive with the files, and then deletes
  the oldest archives.
icon: folder_zip
tags: [files, folder, gzip, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - GNU tar and gzip.
  - Read access to all files. Extended attributes and ACLs are not stored.
  - A backup directory outside the directory that is archived.
documentation: https://www.gnu.org/software/tar/manual/
variables:
  source: {title: Directories to back up, description: "Absolute paths, on separate lines or separated by commas. The run fails if one is empty.", required: true, example: /srv/app, pattern: "/.*(\\n+/.*)*\\n*", max: 4096}
  directory: {title: Backup directory, description: "It must exist. Files are named after the job and the time. Use an absolute path.", required: true, example: /var/backups/shop, pattern: "/.*"}
  keep: {type: integer, title: Backups to keep, default: 14, min: 1}
  exclude: {title: Files to leave out, description: "Patterns, on separate lines or separated by commas. A name matches at any depth, and a path such as var/cache starts at the source.", example: "node_modules, *.tmp, var/cache", max: 4096}
  min_size_percent: {type: integer, title: "Minimum size, as a percentage of the last verified copy", description: "After a smaller copy, the run fails and the older copies stay. 0 accepts any size.", default: 50, min: 0, max: 100}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 6h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 3 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  #include backup-helpers-1.sh
  #include backup-source-2.sh
  #include check-source-1.sh
  need_program tar
  need_program gzip
  is_outside() (require_outside_source "$DIRECTORY")
  need_directory "$DIRECTORY"
  need_source && [ -d "$DIRECTORY" ] && need "the backup directory is outside the source" is_outside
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
        EXCLUDE: "{{exclude}}"
        DIRECTORY: "{{directory}}"
        KEEP: "{{keep}}"
        MIN_SIZE_PERCENT: "{{min_size_percent}}"
        ACCEPT_CHANGE: "${{ inputs.accept_change }}"
      run: |
        #!/bin/bash
        #include backup-helpers-1.sh
        #include backup-2.sh
        #include backup-notes-1.sh
        #include backup-files-2.sh
        #include backup-source-2.sh

        export LC_ALL=C
        extension=tar.gz
        routine='No such file or directory$|file changed as we read it$|File (shrank|removed)|Exiting with failure status'

        write_copy() {
          local messages problems
          measure_source
          require_outside_source "$DIRECTORY"
          find_outside_links
          # Both programs also fail if a file is deleted meanwhile, so their messages decide.
          messages=$({ list_source ! -type s -print0 |
            tar --create --gzip --file=- --no-recursion --null --files-from=- >"$partial" ||
            (($? <= 2)) || echo "The archive was interrupted."; } 2>&1)
          if problems=$(grep -vE "$routine|^$" <<<"$messages"); then
            echo "$problems" >&2
            tar --list --gzip --file=- <"$partial" &>/dev/null || fail "The archive could not be written to $DIRECTORY."
            is_complete=false
          else
            log_count "Changes while the archive was written" "$(grep -v 'Exiting with' <<<"$messages")"
          fi
          report files "$files"
        }

        verify_copy() {
          local differences status=0
          differences=$(tar --compare --gzip --quoting-style=literal --file=- <"$copy" 2>&1) || status=$?
          # A file that is deleted while it is compared also causes an error.
          if ((status > 1)); then tar --list --gzip --file=- <"$copy" >/dev/null; fi
          if ((status > 0)); then judge_differences "$differences"; fi
          require_changed "$(sed -nE 's/^\.\/(.*): (Contents differ|Size differs)$/\1/p' <<<"$differences")"
        }

        restore_command() { echo "(rmdir restored 2>/dev/null; mkdir restored) && $(quoted tar -xpzf "$copy" -C restored)"; }

        back_up
