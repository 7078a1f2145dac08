category: notification
name: slack-message
version: "1.1.0"
title: Slack message
description: >-
  Posts a message to a Slack channel through an incoming webhook. The run fails if Slack rejects the
  message.
changes: >-
  Adds a heading above the message, and allows longer texts.
icon: chat
tags: [slack, chat, untested]
documentation: https://docs.slack.dev/messaging/sending-messages-using-incoming-webhooks/
variables:
  webhook_url: {type: secret, title: Webhook URL, description: "Copy it from Slack. Anyone who has it can post.", required: true, pattern: "https://\\S+", example: "https://hooks.slack.com/services/T00000000/B00000000/XXXXXXXXXXXXXXXXXXXXXXXX"}
  heading: {title: Heading, default: Reminder, max: 150}
  message: {title: Message, description: Text in Slack's mrkdwn format., required: true, example: "Stand-up in five minutes: <https://meet.example.org|join>", max: 3000}
  schedule: {type: cron, title: Schedule, default: "0 9 * * 1-5"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{webhook_url}}"
    method: POST
    headers: {Content-Type: application/json}
    body:
      text: "{{message}}"
      blocks:
        - {type: header, text: {type: plain_text, text: "{{heading}}"}}
        - {type: section, text: {type: mrkdwn, text: "{{message}}"}}
  timeout: 15s
  missed_run_policy: ignore
