category: data-pipeline
name: dbt-cloud-job
version: "1.0.0"
title: dbt Cloud job run
description: >-
  Triggers a run of a dbt Cloud job. The run does not wait for the result.
icon: account_tree
tags: [dbt, transform, starts-only, untested]
documentation: https://docs.getdbt.com/dbt-cloud/api-v2#/operations/Trigger%20Job%20Run
variables:
  dbt_url: {type: url, title: Access URL, description: "The URL for your region or account, such as https://emea.dbt.com", default: "https://cloud.getdbt.com"}
  account: {type: integer, title: Account, required: true, example: 1234, min: 1}
  job_number: {type: integer, title: Job, required: true, example: 5678, min: 1}
  token: {type: secret, title: Service token, required: true}
  cause: {title: Cause, description: The reason that is shown for the run., default: Triggered by Chronos}
  schedule: {type: cron, title: Schedule, default: "0 5 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{dbt_url}}/api/v2/accounts/{{account}}/jobs/{{job_number}}/run/"
    method: POST
    headers:
      Content-Type: application/json
      Authorization: "Token {{token}}"
    body: {cause: "{{cause}}"}
  timeout: 1m
