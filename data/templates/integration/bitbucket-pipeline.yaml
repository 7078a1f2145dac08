category: integration
name: bitbucket-pipeline
version: "1.0.0"
title: Bitbucket pipeline
description: >-
  Starts the Bitbucket pipeline for a branch. The run does not wait for the result.
icon: integration_instructions
tags: [bitbucket, ci, atlassian, starts-only, untested, unconfirmed]
documentation: https://developer.atlassian.com/cloud/bitbucket/rest/api-group-pipelines/
variables:
  repository: {title: Repository, description: workspace/repository, required: true, example: acme/website, pattern: "[a-z0-9_-]+/[a-z0-9_.-]+"}
  branch: {title: Branch, default: main}
  token: {type: secret, title: Access token, description: Needs write access to pipelines., required: true}
  schedule: {type: cron, title: Schedule, default: "0 5 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.bitbucket.org/2.0/repositories/{{repository}}/pipelines/"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body:
      target: {type: pipeline_ref_target, ref_type: branch, ref_name: "{{branch}}"}
    success_codes: [201]
  timeout: 30s
