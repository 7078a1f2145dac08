category: notification
name: twilio-sms
version: "1.0.0"
title: Twilio text message
description: >-
  Sends an SMS through Twilio. The run does not wait for it to be delivered.
icon: sms
tags: [twilio, sms, phone, starts-only, untested]
documentation: https://www.twilio.com/docs/messaging/api/message-resource
variables:
  account: {title: Account SID, required: true, example: ACXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXX, pattern: "AC[0-9a-zA-Z]{32}"}
  auth_token: {type: secret, title: Auth token, required: true}
  from_number: {title: From, required: true, example: "+15017122661", pattern: "\\+[1-9][0-9]{6,14}"}
  to_number: {title: To, required: true, example: "+15558675310", pattern: "\\+[1-9][0-9]{6,14}"}
  message: {title: Message, required: true, example: On-call begins at eight, max: 1600}
  schedule: {type: cron, title: Schedule, default: "0 7 * * 1"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.twilio.com/2010-04-01/Accounts/{{account}}/Messages.json"
    method: POST
    headers: {Content-Type: application/x-www-form-urlencoded}
    auth: {type: basic, username: "{{account}}", password: "{{auth_token}}"}
    body: {To: "{{to_number}}", From: "{{from_number}}", Body: "{{message}}"}
    success_codes: [201]
  timeout: 20s
  retry_policy: {max_attempts: 2, initial_interval: 10s, max_interval: 1m}
  missed_run_policy: ignore
