category: integration
name: circleci-pipeline
version: "2.0.0"
title: CircleCI pipeline
description: >-
  Starts a CircleCI pipeline for a branch. The run does not wait for the result.
changes: >-
  Supports GitHub App projects, which are triggered by their pipeline definition.
icon: donut_large
tags: [circleci, ci, starts-only, untested]
documentation: https://circleci.com/docs/api/v2/index.html#operation/triggerPipelineRun
variables:
  project: {title: Project slug, description: "From the project's settings; circleci/<organization>/<project> with the GitHub App.", required: true, example: gh/acme/website, pattern: "[a-z]+/[A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+"}
  definition: {title: Pipeline definition, description: "The UUID under Pipelines in the project's settings.", required: true, example: 2338d0ae-5541-4bbf-88a2-55e9f7281f80, pattern: "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"}
  branch: {title: Branch, default: main}
  token: {type: secret, title: Personal API token, required: true}
  schedule: {type: cron, title: Schedule, default: "30 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://circleci.com/api/v2/project/{{project}}/pipeline/run"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: api_key, header: Circle-Token, api_key: "{{token}}"}
    body: {definition_id: "{{definition}}", config: {branch: "{{branch}}"}, checkout: {branch: "{{branch}}"}}
    success_codes: [201]
  timeout: 30s
