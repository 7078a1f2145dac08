category: data-pipeline
name: airflow-dag-run
version: "1.0.1"
title: Airflow 2 DAG run
description: >-
  Starts a DAG run through the stable REST API of Airflow 2. The run does not wait for the result.
changes: >-
  The title names Airflow 2, because Airflow 3 now has a separate template.
icon: schema
tags: [airflow, dag, starts-only, untested]
documentation: https://airflow.apache.org/docs/apache-airflow/2.10.5/stable-rest-api-ref.html#operation/post_dag_run
variables:
  airflow_url: {type: url, title: Airflow, required: true, example: "https://airflow.example.org"}
  username: {title: User, required: true, example: chronos}
  password: {type: secret, title: Password, required: true}
  dag: {title: DAG, required: true, example: daily_sales, pattern: "[A-Za-z0-9_.-]+"}
  source: {title: Value of triggered_by in the run's conf, default: chronos}
  schedule: {type: cron, title: Schedule, default: "30 4 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{airflow_url}}/api/v1/dags/{{dag}}/dagRuns"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: basic, username: "{{username}}", password: "{{password}}"}
    body: {conf: {triggered_by: "{{source}}"}}
  timeout: 1m
