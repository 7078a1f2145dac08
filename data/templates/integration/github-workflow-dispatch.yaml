category: integration
name: github-workflow-dispatch
version: "1.0.0"
title: GitHub Actions workflow
description: >-
  Starts a GitHub Actions workflow that has a workflow_dispatch trigger. Use it if GitHub's own
  schedule is too often late. The run does not wait for the result.
icon: rocket_launch
tags: [github, ci, actions, starts-only, untested]
documentation: https://docs.github.com/en/rest/actions/workflows#create-a-workflow-dispatch-event
variables:
  api_url: {type: url, title: API, description: "For GitHub Enterprise Server: https://<host>/api/v3", default: "https://api.github.com"}
  repository: {title: Repository, required: true, example: acme/website, pattern: "[A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+"}
  workflow: {title: Workflow, description: The workflow's file name., required: true, example: nightly.yml, pattern: "[A-Za-z0-9_.-]+"}
  ref: {title: Branch or tag, default: main}
  token: {type: secret, title: Token, description: "Fine-grained, with Actions: write.", required: true}
  schedule: {type: cron, title: Schedule, default: "0 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{api_url}}/repos/{{repository}}/actions/workflows/{{workflow}}/dispatches"
    method: POST
    headers:
      Accept: application/vnd.github+json
      Content-Type: application/json
      X-GitHub-Api-Version: "2022-11-28"
      User-Agent: chronos
    auth: {type: bearer, token: "{{token}}"}
    body: {ref: "{{ref}}"}
    success_codes: [200, 204]
  timeout: 30s
