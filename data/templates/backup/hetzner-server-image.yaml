category: backup
name: hetzner-server-image
version: "1.0.0"
title: Hetzner Cloud server image
description: >-
  Starts creating a snapshot image of a Hetzner Cloud server, with a label that you choose. The run
  does not wait for the result.
icon: dns
tags: [hetzner, vm, snapshot, starts-only, untested, unconfirmed]
documentation: https://docs.hetzner.cloud/reference/cloud#server-actions-create-image-from-a-server
variables:
  server: {type: integer, title: Server, description: The numeric ID of the server., required: true, example: 42, min: 1}
  image_description: {title: Image description, default: weekly image by Chronos}
  label: {title: Value of the made-by label, default: chronos, pattern: "[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?"}
  token: {type: secret, title: API token, required: true}
  schedule: {type: cron, title: Schedule, default: "30 3 * * 0"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.hetzner.cloud/v1/servers/{{server}}/actions/create_image"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body:
      type: snapshot
      description: "{{image_description}}"
      labels: {made-by: "{{label}}"}
    success_codes: [201]
  timeout: 1m
