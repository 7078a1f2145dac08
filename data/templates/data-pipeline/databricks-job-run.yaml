category: data-pipeline
name: databricks-job-run
version: "2.0.0"
title: Databricks job run
description: >-
  Runs a Databricks job with the parameter environment, and waits for its result. A timeout or a
  cancellation also cancels it in Databricks.
changes: >-
  The run waits for the Databricks job, and fails if that fails. Set the timeout above the job's
  duration. The access token must be a reference to a stored secret.
icon: hub
tags: [databricks, spark, untested]
documentation: https://docs.databricks.com/api/workspace/jobs/runnow
variables:
  workspace_url: {type: url, title: Workspace, required: true, example: "https://dbc-a1b2345c-d6e7.cloud.databricks.com"}
  token: {type: secret, title: Access token, description: "A reference to a stored secret.", required: true, example: "${secret:databricks}"}
  job_number: {type: integer, title: Job, required: true, example: 11223344, min: 1}
  environment: {title: Value of the job parameter environment, default: production}
  timeout: {type: duration, title: Timeout, description: "Includes the time in the queue and the start of the cluster.", default: 12h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  timeout: "{{timeout}}"
  retry_policy: {max_attempts: 1}
  dispatch:
    type: http_job
    http_job:
      url: "{{workspace_url}}"
      token: "{{token}}"
      submit: POST /api/2.2/jobs/run-now
      body: {job_id: "{{job_number}}", idempotency_token: "{submission_id}", job_parameters: {environment: "{{environment}}"}}
      id_field: run_id
      status: GET /api/2.2/jobs/runs/get?run_id={remote_id}
      state_field: status.state
      ended: [TERMINATED]
      result_field: status.termination_details.code
      succeeded: [SUCCESS]
      message_field: status.termination_details.message
      cancel: POST /api/2.2/jobs/runs/cancel
      cancel_body: {run_id: "{remote_id}"}
---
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
