category: maintenance
name: rabbitmq-purge-queue
version: "1.0.0"
title: RabbitMQ queue purge
description: >-
  Deletes all waiting messages from a RabbitMQ queue, such as a dead-letter queue.
icon: remove_circle
tags: [rabbitmq, queue, untested]
documentation: https://www.rabbitmq.com/docs/http-api-reference
variables:
  rabbitmq_url: {type: url, title: Management API, required: true, example: "http://rabbitmq.example.org:15672"}
  username: {title: User, required: true, example: chronos}
  password: {type: secret, title: Password, required: true}
  vhost: {title: Virtual host, description: "URL-encoded. %2F is the default virtual host.", default: "%2F", pattern: "[A-Za-z0-9%._-]+"}
  queue: {title: Queue, required: true, example: orders.dead, pattern: "[A-Za-z0-9._:-]+"}
  schedule: {type: cron, title: Schedule, default: "0 0 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{rabbitmq_url}}/api/queues/{{vhost}}/{{queue}}/contents"
    method: DELETE
    auth: {type: basic, username: "{{username}}", password: "{{password}}"}
    success_codes: [204]
  timeout: 30s
  retry_policy: {max_attempts: 2, initial_interval: 5s, max_interval: 30s}
