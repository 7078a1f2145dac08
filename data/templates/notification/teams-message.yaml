category: notification
name: teams-message
version: "1.0.0"
title: Microsoft Teams message
description: >-
  Posts a message to a Microsoft Teams channel through a Teams workflow with a webhook trigger. The
  run does not wait for the result.
icon: groups
tags: [teams, microsoft, chat, starts-only, untested, unconfirmed]
documentation: https://learn.microsoft.com/en-us/microsoftteams/platform/webhooks-and-connectors/how-to/add-incoming-webhook
variables:
  webhook_url: {type: secret, title: Webhook URL, description: The URL of the Teams workflow., required: true, pattern: "https://\\S+", example: "https://prod-01.westeurope.logic.azure.com/workflows/0123abcd/triggers/manual/paths/invoke?api-version=2016-06-01&sig=XXXX"}
  heading: {title: Heading, default: Reminder}
  message: {title: Message, required: true, example: The weekly review begins at nine}
  schedule: {type: cron, title: Schedule, default: "30 8 * * 1"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{webhook_url}}"
    method: POST
    headers: {Content-Type: application/json}
    body:
      type: message
      attachments:
        - contentType: application/vnd.microsoft.card.adaptive
          content:
            $schema: http://adaptivecards.io/schemas/adaptive-card.json
            type: AdaptiveCard
            version: "1.4"
            body:
              - {type: TextBlock, size: Medium, weight: Bolder, text: "{{heading}}"}
              - {type: TextBlock, wrap: true, text: "{{message}}"}
    success_codes: [200, 202]
  timeout: 30s
  missed_run_policy: ignore
