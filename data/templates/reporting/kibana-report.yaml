category: reporting
name: kibana-report
version: "1.0.0"
title: Generate a Kibana report
description: >-
  Queues a report, using the POST URL that you copy from Kibana. The run does not wait for the
  result.
icon: picture_as_pdf
tags: [kibana, elasticsearch, report, starts-only, untested, unconfirmed]
documentation: https://www.elastic.co/docs/explore-analyze/report-and-share/automating-report-generation
variables:
  kibana_url: {type: url, title: Kibana, required: true, example: "https://kibana.example.org:5601"}
  api_key: {type: secret, title: API key, required: true}
  kind: {type: enum, title: Kind, choices: [printablePdfV2, pngV2, csv_searchsource], default: printablePdfV2}
  job_params: {title: jobParams, description: "The decoded value of jobParams in the POST URL.", required: true, pattern: "\\(.+\\)", example: "(browserTimezone:UTC,objectType:dashboard,title:'Sales',version:'8.13.0')"}
  schedule: {type: cron, title: Schedule, default: "30 7 * * 1-5"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{kibana_url}}/api/reporting/generate/{{kind}}?jobParams={{job_params}}"
    method: POST
    headers:
      kbn-xsrf: "true"
      Authorization: "ApiKey {{api_key}}"
  timeout: 1m
  retry_policy: {max_attempts: 2, initial_interval: 1m, max_interval: 5m}
