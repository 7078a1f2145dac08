category: reporting
name: github-issue
version: "1.0.0"
title: Recurring GitHub issue
description: >-
  Creates a GitHub issue, such as a weekly checklist.
icon: task
tags: [github, review, untested]
documentation: https://docs.github.com/en/rest/issues/issues#create-an-issue
variables:
  api_url: {type: url, title: API, default: "https://api.github.com"}
  repository: {title: Repository, required: true, example: acme/handbook, pattern: "[A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+"}
  token: {type: secret, title: Token, description: "Fine-grained, with Issues: write.", required: true}
  heading: {title: Title, required: true, example: Weekly report, max: 256}
  text: {title: Text, description: Markdown., default: "- [ ] numbers\n- [ ] incidents\n- [ ] plans"}
  label: {title: Label, default: report}
  schedule: {type: cron, title: Schedule, default: "0 9 * * 1"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{api_url}}/repos/{{repository}}/issues"
    method: POST
    headers:
      Accept: application/vnd.github+json
      Content-Type: application/json
      X-GitHub-Api-Version: "2022-11-28"
      User-Agent: chronos
    auth: {type: bearer, token: "{{token}}"}
    body: {title: "{{heading}}", body: "{{text}}", labels: ["{{label}}"]}
    success_codes: [201]
  timeout: 30s
  retry_policy: {max_attempts: 1}
