category: data-pipeline
name: container-task
version: "1.0.0"
title: Docker or Podman container
description: >-
  Runs a container until it exits, and stores its output. The run fails on a nonzero exit status.
icon: deployed_code
tags: [image, batch, featured]
requirements:
  - A connection to a Docker or Podman engine, and the connection:use permission.
  - Without a connection, dispatcher.containers.socket must be set on every node, and you need the
    command:run permission.
documentation: https://docs.docker.com/engine/containers/run/
variables:
  image: {title: Image, required: true, example: "ghcr.io/acme/report:3"}
  command: {title: Command, description: "Quote arguments that contain spaces. No shell is involved. If empty, the command of the image runs.", example: report --format pdf}
  connection: {title: Connection, description: "The name of a stored connection. If empty, the engine on the leader node is used.", example: docker-1}
  pull: {type: enum, title: When to pull the image, choices: [missing, always, never], default: missing}
  timeout: {type: duration, title: Timeout, default: 1h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 6 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  timeout: "{{timeout}}"
  retry_policy: {max_attempts: 1}
  dispatch:
    type: container
    container:
      connection: "{{connection}}"
      image: "{{image}}"
      command: "{{command}}"
      pull: "{{pull}}"
