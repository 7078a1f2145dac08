category: monitoring
name: elasticsearch-cluster-health
version: "1.1.0"
title: Elasticsearch cluster health
description: >-
  Waits for the cluster to reach at least the given health status. If it does not in time,
  Elasticsearch returns 408 and the run fails.
changes: >-
  The run fails unless the response confirms that the cluster reached the status.
icon: troubleshoot
tags: [elasticsearch, health, untested]
documentation: https://www.elastic.co/guide/en/elasticsearch/reference/current/cluster-health.html
variables:
  elasticsearch_url: {type: url, title: Elasticsearch, required: true, example: "https://es.example.org:9200"}
  api_key: {type: secret, title: API key, required: true}
  status: {type: enum, title: Minimum status, choices: [green, yellow], default: yellow}
  schedule: {type: cron, title: Schedule, default: "*/5 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{elasticsearch_url}}/_cluster/health?wait_for_status={{status}}&timeout=20s"
    method: GET
    headers:
      Authorization: "ApiKey {{api_key}}"
  timeout: 30s
  missed_run_policy: ignore
  success_condition: "!response.json.timed_out"
