category: security
name: tls-probe
version: "1.1.0"
title: TLS certificate probe
description: >-
  Opens a TLS connection through the blackbox exporter, and fails if the probe fails, for example
  because the certificate has expired.
changes: >-
  The run fails if the probe fails.
icon: lock_clock
tags: [tls, certificate, lets-encrypt, blackbox, untested]
documentation: https://github.com/prometheus/blackbox_exporter#checking-the-results
variables:
  exporter_url: {type: url, title: Blackbox exporter, required: true, example: "http://blackbox.example.org:9115"}
  host: {title: Host and port, required: true, example: "www.example.org:443", pattern: "[A-Za-z0-9.-]+:[0-9]{1,5}"}
  module: {title: Module, description: A module of blackbox.yml with a tcp prober and tls., default: tls_connect, pattern: "[A-Za-z0-9_-]+"}
  schedule: {type: cron, title: Schedule, default: "0 6 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{exporter_url}}/probe?module={{module}}&target={{host}}"
    method: GET
  timeout: 30s
  success_condition: "response.body.matches('(?m)^probe_success 1$')"
