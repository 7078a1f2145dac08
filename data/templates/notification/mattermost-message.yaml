category: notification
name: mattermost-message
version: "1.0.0"
title: Mattermost message
description: >-
  Posts a message to a Mattermost channel through an incoming webhook. The run fails if Mattermost
  rejects the message.
icon: mark_chat_unread
tags: [mattermost, chat, untested]
documentation: https://developers.mattermost.com/integrate/webhooks/incoming/
variables:
  webhook_url: {type: secret, title: Webhook URL, required: true, pattern: "https?://\\S+", example: "https://chat.example.org/hooks/xxxxxxxxxxxxxxxxxxxxxxxxxx"}
  message: {title: Message, description: Markdown., required: true, example: "Please fill in your **time sheets**"}
  username: {title: Display name, default: Chronos}
  schedule: {type: cron, title: Schedule, default: "0 9 * * 1-5"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{webhook_url}}"
    method: POST
    headers: {Content-Type: application/json}
    body: {text: "{{message}}", username: "{{username}}"}
  timeout: 15s
  missed_run_policy: ignore
