category: notification
name: discord-message
version: "1.0.0"
title: Discord message
description: >-
  Posts a message to a Discord channel through a webhook. The run does not wait for the message to
  appear.
icon: forum
tags: [discord, chat, starts-only, untested]
documentation: https://discord.com/developers/docs/resources/webhook#execute-webhook
variables:
  webhook_url: {type: secret, title: Webhook URL, required: true, pattern: "https://\\S+", example: "https://discord.com/api/webhooks/123456789012345678/abcDEF-123"}
  message: {title: Message, required: true, example: The game night begins in an hour, max: 2000}
  username: {title: Display name, default: Chronos, max: 80}
  schedule: {type: cron, title: Schedule, default: "0 18 * * 5"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{webhook_url}}"
    method: POST
    headers: {Content-Type: application/json}
    body: {content: "{{message}}", username: "{{username}}", allowed_mentions: {parse: []}}
  timeout: 15s
  missed_run_policy: ignore
