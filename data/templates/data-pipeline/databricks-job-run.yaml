category: data-pipeline
name: databricks-job-run
version: "1.1.0"
title: Databricks job run
description: >-
  Starts a Databricks job, and passes it the parameter environment. The run does not wait for the
  result.
changes: >-
  A run is not started twice if the response to the first request was lost.
icon: hub
tags: [databricks, spark, starts-only, untested]
documentation: https://docs.databricks.com/api/workspace/jobs/runnow
variables:
  workspace_url: {type: url, title: Workspace, required: true, example: "https://dbc-a1b2345c-d6e7.cloud.databricks.com"}
  token: {type: secret, title: Access token, required: true}
  job_number: {type: integer, title: Job, required: true, example: 11223344, min: 1}
  environment: {title: Value of the job parameter environment, default: production}
  schedule: {type: cron, title: Schedule, default: "0 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{workspace_url}}/api/2.1/jobs/run-now"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body: {job_id: "{{job_number}}", job_parameters: {environment: "{{environment}}"}}
  timeout: 1m
  guarantee: at_most_once
---
category: data-pipeline
name: databricks-job-run
version: "1.0.0"
title: Databricks job run
description: >-
  Runs a job of a workspace now, with one job parameter.
icon: hub
tags: [databricks, spark]
documentation: https://docs.databricks.com/api/workspace/jobs/runnow
variables:
  workspace_url: {type: url, title: Workspace, required: true, example: "https://dbc-a1b2345c-d6e7.cloud.databricks.com"}
  token: {type: secret, title: Access token, required: true}
  job_number: {type: integer, title: Job, required: true, example: 11223344, min: 1}
  environment: {title: Value of the job parameter environment, default: production}
  schedule: {type: cron, title: Schedule, default: "0 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{workspace_url}}/api/2.1/jobs/run-now"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body: {job_id: "{{job_number}}", job_parameters: {environment: "{{environment}}"}}
  timeout: 1m
