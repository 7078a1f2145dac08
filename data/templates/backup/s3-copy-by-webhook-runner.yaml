category: backup
name: s3-copy-by-webhook-runner
version: "2.0.0"
title: Copy to S3-compatible storage
description: >-
  Calls a hook of the webhook runner, which copies a folder to an S3-compatible bucket with a tool
  such as rclone. Only the runner needs the bucket's credentials. The hook must set
  include-command-output-in-response, or the runner does not wait for the copy. Its command must
  print something.
changes: >-
  The run fails if the token is wrong or the response is empty. The hook must set
  include-command-output-in-response, and its command must print something.
icon: cloud_upload
tags: [s3, minio, rclone, runner, untested]
documentation: https://github.com/adnanh/webhook/blob/master/docs/Hook-Definition.md
variables:
  runner_url: {type: url, title: Webhook runner, required: true, example: "http://backup.example.org:9000"}
  hook: {title: Hook, description: The id of the hook in the runner's hooks.json., default: s3-copy, pattern: "[A-Za-z0-9_-]+"}
  hook_token: {type: secret, title: Token, description: The value that the hook's trigger rule expects in the X-Hook-Token header., required: true}
  source: {title: Folder, required: true, example: /var/backups}
  endpoint: {type: url, title: S3 endpoint, default: "https://s3.amazonaws.com"}
  bucket: {title: Bucket, required: true, example: acme-backups, pattern: "[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]"}
  prefix: {title: Prefix in the bucket, default: nightly}
  schedule: {type: cron, title: Schedule, default: "10 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{runner_url}}/hooks/{{hook}}"
    method: POST
    headers:
      Content-Type: application/json
      X-Hook-Token: "{{hook_token}}"
    body: {source: "{{source}}", endpoint: "{{endpoint}}", bucket: "{{bucket}}", prefix: "{{prefix}}"}
  timeout: 1h
  concurrency: forbid
  success_condition: "response.body != '' && !response.body.startsWith('Hook rules were not satisfied')"
