category: security
name: harbor-scan-all
version: "1.0.0"
title: Scan all images in Harbor
description: >-
  Starts a scan of all artifacts for known vulnerabilities. The run does not wait for the result.
icon: policy
tags: [harbor, registry, vulnerabilities, starts-only, untested]
documentation: https://goharbor.io/docs/main/administration/vulnerability-scanning/scan-all-artifacts/
variables:
  harbor_url: {type: url, title: Harbor, required: true, example: "https://registry.example.org"}
  username: {title: User, default: admin}
  password: {type: secret, title: Password, required: true}
  schedule: {type: cron, title: Schedule, default: "0 23 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{harbor_url}}/api/v2.0/system/scanAll/schedule"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: basic, username: "{{username}}", password: "{{password}}"}
    body: {schedule: {type: Manual}}
    success_codes: [201]
  timeout: 1m
