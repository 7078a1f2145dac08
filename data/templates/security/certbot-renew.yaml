category: security
name: certbot-renew
version: "1.1.0"
title: Certificate renewal with certbot
description: >-
  Renews the Let's Encrypt certificates that are due, and runs the hooks that you have set up in
  certbot. The run fails if a renewal or a hook fails.
changes: >-
  The run reports the number of certificates as a metric, and warns about those whose renewal is
  turned off.
icon: verified_user
tags: [lets-encrypt, letsencrypt, acme, tls, ssl, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The program certbot, with at least one certificate that it has already issued.
  - Write access to certbot's directories, which usually means running as root.
  - Disable certbot's own timer or cron entry, because two renewals cannot run at once.
documentation: https://eff-certbot.readthedocs.io/en/stable/using.html#renewing-certificates
variables:
  config_directory: {title: Configuration directory, default: /etc/letsencrypt, pattern: "/.+"}
  work_directory: {title: Working directory, default: /var/lib/letsencrypt, pattern: "/.+"}
  log_directory: {title: Log directory, default: /var/log/letsencrypt, pattern: "/.+"}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 30m, min: 1s}
  schedule: {type: cron, title: Schedule, default: "23 4,16 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  need_program certbot
  for file in "$CONFIG_DIRECTORY"/renewal/*.conf; do need_readable "$file"; done
  need_directory "$CONFIG_DIRECTORY"
  for directory in "$WORK_DIRECTORY" "$LOG_DIRECTORY"; do
    # certbot creates these if they are missing.
    until [ -e "$directory" ]; do directory=$(dirname "$directory"); done
    need_directory "$directory"
  done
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
        PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin
        CONFIG_DIRECTORY: "{{config_directory}}"
        WORK_DIRECTORY: "{{work_directory}}"
        LOG_DIRECTORY: "{{log_directory}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include report-1.sh
        certificates=("$CONFIG_DIRECTORY"/renewal/*.conf)
        if [ ! -e "${certificates[0]}" ]; then
          echo "$CONFIG_DIRECTORY has no certificates. Request the first one with certbot." >&2
          exit 1
        fi
        report certificates "${#certificates[@]}"
        for file in "${certificates[@]}"; do
          if grep -qiE '^autorenew *= *false' "$file"; then warn "Renewal is turned off in $file."; fi
        done
        output=$(mktemp)
        trap 'rm "$output"' EXIT
        certbot renew --non-interactive --no-random-sleep-on-renew --config-dir="$CONFIG_DIRECTORY" \
          --work-dir="$WORK_DIRECTORY" --logs-dir="$LOG_DIRECTORY" 2>&1 | tee "$output"

        # certbot exits with 0 even if a hook fails, such as the one that reloads the web server.
        if grep -q "reported error code" "$output"; then exit 1; fi
