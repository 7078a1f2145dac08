category: notification
name: ntfy-message
version: "1.1.0"
title: ntfy message
description: >-
  Sends a push notification to the phones and desktops that subscribe to an ntfy topic.
changes: >-
  The run fails unless ntfy returns the ID of the message.
icon: notifications
tags: [ntfy, push, phone, untested]
documentation: https://docs.ntfy.sh/publish/
variables:
  ntfy_url: {type: url, title: Server, default: "https://ntfy.sh"}
  topic: {title: Topic, description: Anyone who knows the topic can read it. Choose a name that cannot be guessed., required: true, example: acme-ops-7f3a, pattern: "[A-Za-z0-9_-]{1,64}"}
  heading: {title: Title, default: Chronos, pattern: "[ -~]*"}
  message: {title: Message, required: true, example: Take the tapes to the vault}
  priority: {type: enum, title: Priority, choices: [min, low, default, high, urgent], default: default}
  schedule: {type: cron, title: Schedule, default: "0 20 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{ntfy_url}}/{{topic}}"
    method: POST
    headers:
      Content-Type: text/plain; charset=utf-8
      Title: "{{heading}}"
      Priority: "{{priority}}"
      Tags: alarm_clock
    body: "{{message}}"
  timeout: 15s
  missed_run_policy: ignore
  success_condition: "has(response.json.id)"
