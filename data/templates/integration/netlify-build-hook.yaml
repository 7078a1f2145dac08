category: integration
name: netlify-build-hook
version: "1.0.0"
title: Netlify build hook
description: >-
  Starts a new build of a Netlify site, for example to publish the latest data. The run does not
  wait for the result.
icon: web
tags: [netlify, site, build, starts-only, untested]
documentation: https://docs.netlify.com/build/configure-builds/build-hooks/
variables:
  hook: {type: secret, title: Hook, description: The last part of the hook's URL., required: true, example: 5d1b7e5a0c1b2d0008e0e9a1, pattern: "[0-9a-f]{24}"}
  branch: {title: Branch, default: main}
  heading: {title: Deploy title, default: Scheduled by Chronos}
  schedule: {type: cron, title: Schedule, default: "0 5 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.netlify.com/build_hooks/{{hook}}?trigger_branch={{branch}}&trigger_title={{heading}}"
    method: POST
    headers: {Content-Type: application/json}
    body: "{}"
  timeout: 30s
