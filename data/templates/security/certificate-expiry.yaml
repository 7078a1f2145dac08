category: security
name: certificate-expiry
version: "1.1.0"
title: TLS certificate expiry check
description: >-
  Connects to a server, and fails if its certificate expires soon, is not trusted or was issued for
  another name.
changes: >-
  The run also fails if an intermediate or root certificate expires soon. It reports the days left
  of the server's certificate as a metric.
icon: lock_clock
tags: [ssl, https, openssl, featured]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - The program openssl, and network access to the server.
documentation: https://docs.openssl.org/3.0/man1/openssl-s_client/
variables:
  host: {title: Host, description: A host name or an IPv4 address., required: true, example: www.example.org, pattern: "[A-Za-z0-9][A-Za-z0-9._-]*"}
  port: {type: integer, title: Port, default: 443, min: 1, max: 65535}
  days: {type: integer, title: Minimum days left, default: 14, min: 1, max: 3650}
  ca_file: {title: CA certificate file, description: "For a private certificate authority. If empty, the system's authorities are trusted.", example: /etc/ssl/acme-ca.pem, pattern: "/.+"}
  worker_labels: {title: Worker labels, description: "Selects the worker that runs the job. If empty, the job runs on whichever node is the leader.", example: host=db1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, default: 1m, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 6 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  if [ -n "$CA_FILE" ]; then need_readable "$CA_FILE"; fi
  need_program openssl &&
    need "$HOST:$PORT accepts TLS connections" openssl s_client -brief -connect "$HOST:$PORT"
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
        HOST: "{{host}}"
        PORT: "{{port}}"
        DAYS: "{{days}}"
        CA_FILE: "{{ca_file}}"
      run: |
        #!/bin/bash
        set -euo pipefail
        #include report-1.sh
        options=(-connect "$HOST:$PORT" -verify_return_error -verify_quiet)
        if [[ $HOST =~ ^[0-9.]+$ ]]; then
          options+=(-verify_ip "$HOST")
        else
          options+=(-servername "$HOST" -verify_hostname "$HOST")
        fi
        if [ -n "$CA_FILE" ]; then options+=(-CAfile "$CA_FILE"); fi
        handshake=$(openssl s_client "${options[@]}" </dev/null)
        openssl x509 -noout -subject -enddate <<<"$handshake"
        now=$(date +%s)
        if end=$(date +%s -d "$(openssl x509 -noout -enddate <<<"$handshake" | cut -d= -f2)" 2>/dev/null); then
          report days_left "$(((end - now) / 86400))"
        fi
        if ! openssl x509 -noout -checkend "$((DAYS * 86400))" <<<"$handshake" >/dev/null; then
          echo "The certificate of $HOST expires in less than $DAYS days." >&2
          exit 1
        fi
        # Verifying at a later time ignores certificates that the server sends but the chain does not need.
        if ! openssl s_client "${options[@]}" -attime "$((now + DAYS * 86400))" </dev/null >/dev/null; then
          echo "The certificate chain of $HOST could not be verified for $DAYS days from now." >&2
          exit 1
        fi
