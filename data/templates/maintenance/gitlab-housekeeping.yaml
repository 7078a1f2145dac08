category: maintenance
name: gitlab-housekeeping
version: "1.0.0"
title: GitLab repository housekeeping
description: >-
  Starts housekeeping, which packs a repository's refs and objects. With prune, it removes
  unreachable objects. The run does not wait for the result.
icon: cleaning_services
tags: [gitlab, git, starts-only, untested]
documentation: https://docs.gitlab.com/api/projects/#start-the-housekeeping-task-for-a-project
variables:
  gitlab_url: {type: url, title: GitLab, default: "https://gitlab.com"}
  project: {type: integer, title: Project, description: The numeric ID of the project., required: true, example: 278964, min: 1}
  token: {type: secret, title: Access token, description: The token of an owner or maintainer., required: true}
  task: {type: enum, title: Task, choices: [eager, prune], default: eager}
  schedule: {type: cron, title: Schedule, default: "0 5 * * 0"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{gitlab_url}}/api/v4/projects/{{project}}/housekeeping?task={{task}}"
    method: POST
    auth: {type: api_key, header: PRIVATE-TOKEN, api_key: "{{token}}"}
    success_codes: [201]
  timeout: 1m
