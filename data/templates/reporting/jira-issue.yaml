category: reporting
name: jira-issue
version: "1.0.0"
title: Recurring Jira issue
description: >-
  Creates a Jira issue, such as a monthly access review.
icon: assignment
tags: [jira, atlassian, review, untested, unconfirmed]
documentation: https://developer.atlassian.com/cloud/jira/platform/rest/v3/api-group-issues/#api-rest-api-3-issue-post
variables:
  site: {type: url, title: Jira, required: true, example: "https://acme.atlassian.net"}
  email: {title: Account, required: true, example: chronos@example.org, pattern: "[^@\\s]+@[^@\\s]+"}
  api_token: {type: secret, title: API token, required: true}
  project: {title: Project key, required: true, example: OPS, pattern: "[A-Z][A-Z0-9_]+"}
  issue_type: {title: Type, default: Task}
  summary: {title: Summary, required: true, example: Review who has access, max: 255}
  text: {title: Text, required: true, example: Compare the lists of members with those of last month.}
  schedule: {type: cron, title: Schedule, default: "0 9 1 * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{site}}/rest/api/3/issue"
    method: POST
    headers: {Content-Type: application/json, Accept: application/json}
    auth: {type: basic, username: "{{email}}", password: "{{api_token}}"}
    body:
      fields:
        project: {key: "{{project}}"}
        issuetype: {name: "{{issue_type}}"}
        summary: "{{summary}}"
        labels: [chronos]
        description:
          type: doc
          version: 1
          content:
            - {type: paragraph, content: [{type: text, text: "{{text}}"}]}
    success_codes: [201]
  timeout: 30s
  retry_policy: {max_attempts: 1}
