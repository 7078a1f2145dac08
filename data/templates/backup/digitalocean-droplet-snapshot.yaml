category: backup
name: digitalocean-droplet-snapshot
version: "1.0.0"
title: DigitalOcean droplet snapshot
description: >-
  Starts a snapshot of a DigitalOcean droplet. The run does not wait for the result.
icon: cloud_done
tags: [digitalocean, vm, snapshot, starts-only, untested]
documentation: https://docs.digitalocean.com/reference/api/reference/droplet-actions/
variables:
  droplet: {type: integer, title: Droplet, description: The numeric ID of the droplet., required: true, example: 3164444, min: 1}
  snapshot_name: {title: Snapshot name, default: chronos-weekly, max: 100}
  token: {type: secret, title: API token, required: true}
  schedule: {type: cron, title: Schedule, default: "0 3 * * 0"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.digitalocean.com/v2/droplets/{{droplet}}/actions"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body: {type: snapshot, name: "{{snapshot_name}}"}
    success_codes: [201]
  timeout: 1m
