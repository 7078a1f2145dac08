category: reporting
name: power-bi-refresh
version: "1.0.0"
title: Refresh a Power BI semantic model
description: >-
  Starts refreshing a Power BI semantic model. Microsoft's access tokens expire after an hour, so
  send the request through a gateway that adds a current token. The run does not wait for the
  result.
icon: bar_chart
tags: [power-bi, microsoft, dataset, starts-only, untested]
documentation: https://learn.microsoft.com/en-us/rest/api/power-bi/datasets/refresh-dataset-in-group
variables:
  api_url: {type: url, title: API, default: "https://api.powerbi.com"}
  token: {type: secret, title: Access token, required: true}
  workspace: {title: Workspace, required: true, example: f089354e-8366-4e18-aea3-4cb4a3a50b48, pattern: "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"}
  dataset: {title: Semantic model, required: true, example: cfafbeb1-8037-4d0c-896e-a46fb27ff229, pattern: "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"}
  notify: {type: enum, title: Email notification, choices: [NoNotification, MailOnFailure, MailOnCompletion], default: MailOnFailure}
  schedule: {type: cron, title: Schedule, default: "0 6 * * 1-5"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{api_url}}/v1.0/myorg/groups/{{workspace}}/datasets/{{dataset}}/refreshes"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body: {notifyOption: "{{notify}}"}
    success_codes: [202]
  timeout: 1m
