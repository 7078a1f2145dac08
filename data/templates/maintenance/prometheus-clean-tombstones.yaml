category: maintenance
name: prometheus-clean-tombstones
version: "1.0.0"
title: Prometheus tombstone clean-up
description: >-
  Frees the disk space of deleted time series. Prometheus must run with --web.enable-admin-api.
icon: mop
tags: [prometheus, tsdb, untested]
documentation: https://prometheus.io/docs/prometheus/latest/querying/api/#clean-tombstones
variables:
  prometheus_url: {type: url, title: Prometheus, required: true, example: "http://prometheus.example.org:9090"}
  schedule: {type: cron, title: Schedule, default: "0 4 * * 0"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{prometheus_url}}/api/v1/admin/tsdb/clean_tombstones"
    method: POST
    success_codes: [204]
  timeout: 30m
