category: reporting
name: notion-page
version: "2.1.0"
title: Recurring Notion page
description: >-
  Adds a page to a Notion database, such as a weekly report to fill in. Your Notion integration must
  be connected to the database.
changes: >-
  The run fails unless Notion returns the new page.
icon: note_add
tags: [notion, review, untested]
documentation: https://developers.notion.com/reference/post-page
variables:
  token: {type: secret, title: Integration token, required: true}
  data_source: {title: Data source, description: "Copied from Manage data sources in the database's settings.", required: true, example: d9824bdc84454327be8b5b47500af6ce, pattern: "[0-9a-f]{8}-?([0-9a-f]{4}-?){3}[0-9a-f]{12}"}
  heading: {title: Page title, required: true, example: Weekly report, max: 2000}
  text: {title: First paragraph, default: Created by Chronos., max: 2000}
  schedule: {type: cron, title: Schedule, default: "0 8 * * 1"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.notion.com/v1/pages"
    method: POST
    headers:
      Content-Type: application/json
      Notion-Version: "2025-09-03"
    auth: {type: bearer, token: "{{token}}"}
    body:
      parent: {type: data_source_id, data_source_id: "{{data_source}}"}
      properties:
        title: {title: [{text: {content: "{{heading}}"}}]}
      children:
        - object: block
          type: paragraph
          paragraph: {rich_text: [{type: text, text: {content: "{{text}}"}}]}
  timeout: 30s
  retry_policy: {max_attempts: 1}
  success_condition: "response.json.object == 'page'"
