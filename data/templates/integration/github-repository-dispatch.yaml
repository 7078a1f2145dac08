category: integration
name: github-repository-dispatch
version: "1.0.0"
title: GitHub repository event
description: >-
  Sends a repository_dispatch event, which starts the GitHub Actions workflows that subscribe to its
  type. The run does not wait for the result.
icon: hub
tags: [github, ci, actions, starts-only, untested]
documentation: https://docs.github.com/en/rest/repos/repos#create-a-repository-dispatch-event
variables:
  api_url: {type: url, title: API, default: "https://api.github.com"}
  repository: {title: Repository, required: true, example: acme/website, pattern: "[A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+"}
  event_type: {title: Event type, default: chronos, max: 100}
  source: {title: Value of source in client_payload, default: chronos}
  token: {type: secret, title: Token, description: "Fine-grained, with Contents: write.", required: true}
  schedule: {type: cron, title: Schedule, default: "0 6 * * 1"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{api_url}}/repos/{{repository}}/dispatches"
    method: POST
    headers:
      Accept: application/vnd.github+json
      Content-Type: application/json
      X-GitHub-Api-Version: "2022-11-28"
      User-Agent: chronos
    auth: {type: bearer, token: "{{token}}"}
    body: {event_type: "{{event_type}}", client_payload: {source: "{{source}}"}}
    success_codes: [204]
  timeout: 30s
