category: integration
name: gitlab-pipeline
version: "1.1.0"
title: GitLab pipeline
description: >-
  Starts a pipeline with a trigger token. The run does not wait for the result.
changes: >-
  No longer sends a pipeline variable, because new GitLab projects reject them.
icon: play_circle
tags: [gitlab, ci, starts-only, untested]
documentation: https://docs.gitlab.com/ci/triggers/
variables:
  gitlab_url: {type: url, title: GitLab, default: "https://gitlab.com"}
  project: {type: integer, title: Project, description: The numeric ID of the project., required: true, example: 123456, min: 1}
  trigger_token: {type: secret, title: Trigger token, required: true}
  ref: {title: Branch or tag, default: main}
  schedule: {type: cron, title: Schedule, default: "0 3 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{gitlab_url}}/api/v4/projects/{{project}}/trigger/pipeline"
    method: POST
    headers: {Content-Type: application/x-www-form-urlencoded}
    body: {token: "{{trigger_token}}", ref: "{{ref}}"}
    success_codes: [201]
  timeout: 30s
