category: maintenance
name: elasticsearch-forcemerge
version: "1.0.0"
title: Elasticsearch force merge
description: >-
  Starts merging the segments of Elasticsearch indices. Use it only for indices that no longer
  receive writes. The run does not wait for the result.
icon: compress
tags: [elasticsearch, index, starts-only, untested]
documentation: https://www.elastic.co/guide/en/elasticsearch/reference/current/indices-forcemerge.html
variables:
  elasticsearch_url: {type: url, title: Elasticsearch, required: true, example: "https://es.example.org:9200"}
  api_key: {type: secret, title: API key, required: true}
  index: {title: Index or pattern, required: true, example: logs-old-*, pattern: "[a-z0-9*,._-]+"}
  segments: {type: integer, title: Segments per shard, default: 1, min: 1, max: 100}
  schedule: {type: cron, title: Schedule, default: "0 3 * * 6"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{elasticsearch_url}}/{{index}}/_forcemerge?max_num_segments={{segments}}&wait_for_completion=false"
    method: POST
    headers:
      Authorization: "ApiKey {{api_key}}"
  timeout: 2m
  retry_policy: {max_attempts: 1}
