category: integration
name: jenkins-build
version: "1.1.0"
title: Jenkins build
description: >-
  Queues a build of a Jenkins job, which must have a parameter named CAUSE. The run does not wait
  for the result.
changes: >-
  The run succeeds if the same build is already queued, which Jenkins reports with status 303.
icon: build
tags: [jenkins, ci, starts-only, untested]
documentation: https://www.jenkins.io/doc/book/using/remote-access-api/
variables:
  jenkins_url: {type: url, title: Jenkins, required: true, example: "https://ci.example.org"}
  jenkins_job: {title: Job, description: "In a folder: folder/job/name", required: true, example: nightly-build, pattern: "[A-Za-z0-9_. /-]+"}
  username: {title: User, required: true, example: chronos}
  api_token: {type: secret, title: API token, required: true}
  cause: {title: Value of the build parameter CAUSE, default: chronos}
  schedule: {type: cron, title: Schedule, default: "0 1 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{jenkins_url}}/job/{{jenkins_job}}/buildWithParameters"
    method: POST
    headers: {Content-Type: application/x-www-form-urlencoded}
    auth: {type: basic, username: "{{username}}", password: "{{api_token}}"}
    body: {CAUSE: "{{cause}}"}
    success_codes: [201, 303]
  timeout: 30s
