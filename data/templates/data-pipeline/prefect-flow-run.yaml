category: data-pipeline
name: prefect-flow-run
version: "1.1.0"
title: Prefect flow run
description: >-
  Starts a flow run of a Prefect deployment. The run does not wait for the result.
changes: >-
  Supports the Basic authentication of a self-hosted server.
icon: water
tags: [prefect, flow, starts-only, untested]
documentation: https://docs.prefect.io/v3/api-ref/rest-api/server/deployments/create-flow-run-from-deployment
variables:
  prefect_url: {type: url, title: Prefect API, description: "For Prefect Cloud, include the account and workspace.", required: true, example: "http://prefect.example.org:4200/api"}
  deployment: {title: Deployment, description: The UUID of the deployment., required: true, example: 2d9a7c30-5f0a-4a1c-9f55-6e0d6f3b8c11, pattern: "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"}
  authentication: {type: enum, title: Authentication, description: "Prefect Cloud uses bearer, and a protected self-hosted server uses basic.", choices: [bearer, basic], default: bearer}
  token: {type: secret, title: API key, description: Required for bearer.}
  username: {title: User, description: "For basic: the part of the server's auth string before the colon."}
  password: {type: secret, title: Password, description: "For basic: the part after the colon."}
  run_tag: {title: Flow run tag, default: chronos}
  schedule: {type: cron, title: Schedule, default: "15 4 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{prefect_url}}/deployments/{{deployment}}/create_flow_run"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: "{{authentication}}", token: "{{token}}", username: "{{username}}", password: "{{password}}"}
    body: {parameters: {}, tags: ["{{run_tag}}"]}
  timeout: 30s
