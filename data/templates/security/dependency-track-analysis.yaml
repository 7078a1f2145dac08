category: security
name: dependency-track-analysis
version: "1.0.0"
title: Dependency-Track analysis
description: >-
  Starts checking the components of a Dependency-Track project for known vulnerabilities. The run
  does not wait for the result.
icon: bug_report
tags: [dependency-track, sbom, vulnerabilities, starts-only, untested]
documentation: https://docs.dependencytrack.org/integrations/rest-api/
variables:
  server_url: {type: url, title: Dependency-Track API, required: true, example: "https://dtrack-api.example.org"}
  api_key: {type: secret, title: API key, required: true}
  project: {title: Project, description: The UUID of the project., required: true, example: 5cd2f6f1-2a1e-4bb4-9cb5-2d4d8c0a6a11, pattern: "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"}
  schedule: {type: cron, title: Schedule, default: "0 1 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{server_url}}/api/v1/finding/project/{{project}}/analyze"
    method: POST
    headers: {Accept: application/json}
    auth: {type: api_key, header: X-Api-Key, api_key: "{{api_key}}"}
  timeout: 1m
