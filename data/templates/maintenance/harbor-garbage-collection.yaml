category: maintenance
name: harbor-garbage-collection
version: "1.0.0"
title: Harbor garbage collection
description: >-
  Starts Harbor's garbage collection, which deletes image layers that are no longer used. The run
  does not wait for the result.
icon: delete_sweep
tags: [harbor, registry, docker, starts-only, untested]
documentation: https://goharbor.io/docs/main/administration/garbage-collection/
variables:
  harbor_url: {type: url, title: Harbor, required: true, example: "https://registry.example.org"}
  username: {title: User, default: admin}
  password: {type: secret, title: Password, required: true}
  delete_untagged: {type: boolean, title: Delete untagged artifacts too, default: false}
  workers: {type: integer, title: Workers, default: 1, min: 1, max: 5}
  schedule: {type: cron, title: Schedule, default: "0 1 * * 6"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{harbor_url}}/api/v2.0/system/gc/schedule"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: basic, username: "{{username}}", password: "{{password}}"}
    body:
      schedule: {type: Manual}
      parameters: {delete_untagged: "{{delete_untagged}}", workers: "{{workers}}", dry_run: false}
    success_codes: [201]
  timeout: 1m
