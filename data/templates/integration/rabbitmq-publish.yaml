category: integration
name: rabbitmq-publish
version: "1.1.0"
title: RabbitMQ message
description: >-
  Publishes one message through the management API, for example to start a consumer's work.
changes: >-
  The run fails if no queue received the message.
icon: outbox
tags: [rabbitmq, queue, message, untested]
documentation: https://www.rabbitmq.com/docs/http-api-reference
variables:
  rabbitmq_url: {type: url, title: Management API, required: true, example: "http://rabbitmq.example.org:15672"}
  username: {title: User, required: true, example: chronos}
  password: {type: secret, title: Password, required: true}
  vhost: {title: Virtual host, description: "URL-encoded. %2F is the default virtual host.", default: "%2F", pattern: "[A-Za-z0-9%._-]+"}
  exchange: {title: Exchange, default: amq.default, pattern: "[A-Za-z0-9._:-]+"}
  routing_key: {title: Routing key, required: true, example: reports.build}
  message: {title: Message, required: true, example: "{\"kind\": \"daily\"}"}
  schedule: {type: cron, title: Schedule, default: "*/10 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{rabbitmq_url}}/api/exchanges/{{vhost}}/{{exchange}}/publish"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: basic, username: "{{username}}", password: "{{password}}"}
    body:
      properties: {delivery_mode: 2, content_type: application/json}
      routing_key: "{{routing_key}}"
      payload: "{{message}}"
      payload_encoding: string
  timeout: 15s
  success_condition: "response.json.routed"
