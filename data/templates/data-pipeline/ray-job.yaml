category: data-pipeline
name: ray-job
version: "1.0.0"
title: Ray job
description: >-
  Submits a job to a Ray cluster, shows its log, and waits for its result. A timeout or a
  cancellation also stops it in Ray.
icon: hub
tags: [ray, python, training]
requirements:
  - A running Ray cluster with its dashboard, which the nodes can reach.
  - The job's code on the cluster's machines. To ship it, add a working_dir to runtime_env in the job.
documentation: https://docs.ray.io/en/latest/cluster/running-applications/job-submission/rest.html
variables:
  dashboard_url: {type: url, title: Ray dashboard, required: true, example: "http://ray-head.example.org:8265"}
  entrypoint: {title: Command, description: "A shell command that Ray runs on its cluster. It gets the run's date and period as a command does.", required: true, example: python /srv/app/train.py}
  token: {type: secret, title: Access token, description: "For a cluster with token authentication.", example: "${secret:ray}"}
  timeout: {type: duration, title: Timeout, default: 12h, min: 1s}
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
      url: "{{dashboard_url}}"
      token: "{{token}}"
      submit: POST /api/jobs/
      body:
        submission_id: "{submission_id}"
        entrypoint: "{{entrypoint}}"
        runtime_env:
          env_vars:
            CHRONOS_EXECUTION_ID: "${{ run.id }}"
            CHRONOS_DATE: "${{ has(run.period) ? run.period.date : run.date }}"
            CHRONOS_PERIOD_START: "${{ has(run.period) ? run.period.start : '' }}"
            CHRONOS_PERIOD_END: "${{ has(run.period) ? run.period.end : '' }}"
      status: GET /api/jobs/{remote_id}
      state_field: status
      ended: [SUCCEEDED, FAILED, STOPPED]
      succeeded: [SUCCEEDED]
      message_field: message
      log: GET /api/jobs/{remote_id}/logs
      log_field: logs
      cancel: POST /api/jobs/{remote_id}/stop
