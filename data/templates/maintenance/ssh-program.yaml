category: maintenance
name: ssh-program
version: "1.0.0"
title: Program on a remote host
description: >-
  Logs in to a host over SSH and runs a program or script there. The host needs no Chronos software.
icon: terminal
tags: [ssh, script, command, featured]
requirements:
  - The ssh extra on every node, and bash on the host.
  - A connection with the host's address, login and host key.
  - You need the command:run and connection:use permissions.
documentation: https://www.openssh.com/manual.html
variables:
  connection: {title: Connection, description: The name of a stored SSH connection., required: true, example: web1}
  program: {title: Program, description: "Use an absolute path.", required: true, example: /usr/local/bin/clean-cache, pattern: "/.*"}
  arguments: {title: Arguments, description: "One argument per line, without quotes.", max: 4000}
  timeout: {type: duration, title: Timeout, default: 1h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 5 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  need_program "$PROGRAM"
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  timeout: "{{timeout}}"
  retry_policy: {max_attempts: 1}
  dispatch:
    type: ssh
    ssh:
      connection: "{{connection}}"
      env:
        PROGRAM: "{{program}}"
        ARGUMENTS: "{{arguments}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        arguments=()
        if [ -n "$ARGUMENTS" ]; then mapfile -t arguments < <(printf %s "$ARGUMENTS"); fi
        "$PROGRAM" "${arguments[@]}"
