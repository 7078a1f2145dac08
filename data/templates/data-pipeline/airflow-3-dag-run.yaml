category: data-pipeline
name: airflow-3-dag-run
version: "1.0.0"
title: Airflow 3 DAG run
description: >-
  Starts a DAG run through the public API of Airflow 3. The run does not wait for the result.
icon: schema
tags: [airflow, dag, starts-only, untested]
documentation: https://airflow.apache.org/docs/apache-airflow/stable/security/api.html
variables:
  airflow_url: {type: url, title: Airflow, required: true, example: "https://airflow.example.org"}
  token: {type: secret, title: Access token, description: "Airflow's tokens expire after [api_auth] jwt_expiration_time, one day by default. Astronomer's are long-lived.", required: true}
  dag: {title: DAG, required: true, example: daily_sales, pattern: "[A-Za-z0-9_.-]+"}
  source: {title: Value of triggered_by in the run's conf, default: chronos}
  schedule: {type: cron, title: Schedule, default: "30 4 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{airflow_url}}/api/v2/dags/{{dag}}/dagRuns"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body: {logical_date: null, conf: {triggered_by: "{{source}}"}}
  timeout: 1m
