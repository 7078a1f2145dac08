category: notification
name: telegram-message
version: "1.1.0"
title: Telegram message
description: >-
  Sends a message from a Telegram bot to a chat.
changes: >-
  The run fails unless Telegram confirms the message.
icon: send
tags: [telegram, chat, untested]
documentation: https://core.telegram.org/bots/api#sendmessage
variables:
  bot_token: {type: secret, title: Bot token, required: true, pattern: "[0-9]+:[A-Za-z0-9_-]+", example: "123456:ABC-DEF1234ghIkl-zyx57W2v1u123ew11"}
  chat: {title: Chat, description: The chat's numeric ID or its @name., required: true, example: "-1001234567890", pattern: "-?[0-9]+|@[A-Za-z0-9_]+"}
  message: {title: Message, required: true, example: Good morning, max: 4096}
  silent: {type: boolean, title: Send silently, default: false}
  schedule: {type: cron, title: Schedule, default: "0 7 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.telegram.org/bot{{bot_token}}/sendMessage"
    method: POST
    headers: {Content-Type: application/json}
    body: {chat_id: "{{chat}}", text: "{{message}}", disable_notification: "{{silent}}"}
  timeout: 15s
  missed_run_policy: ignore
  success_condition: "response.json.ok"
