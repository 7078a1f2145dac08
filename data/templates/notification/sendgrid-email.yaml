category: notification
name: sendgrid-email
version: "1.0.0"
title: SendGrid email
description: >-
  Sends a plain-text email through SendGrid. The run does not wait for it to be delivered.
icon: mail
tags: [sendgrid, mail, starts-only, untested]
documentation: https://www.twilio.com/docs/sendgrid/api-reference/mail-send/mail-send
variables:
  sendgrid_key: {type: secret, title: API key, required: true}
  from_address: {title: From, description: A verified sender., required: true, example: chronos@example.org, pattern: "[^@\\s]+@[^@\\s]+"}
  to_address: {title: To, required: true, example: team@example.org, pattern: "[^@\\s]+@[^@\\s]+"}
  subject: {title: Subject, required: true, example: Please close the month, max: 200}
  message: {title: Text, required: true, example: The books close on the third working day.}
  schedule: {type: cron, title: Schedule, default: "0 8 1 * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.sendgrid.com/v3/mail/send"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{sendgrid_key}}"}
    body:
      personalizations:
        - {to: [{email: "{{to_address}}"}]}
      from: {email: "{{from_address}}"}
      subject: "{{subject}}"
      content:
        - {type: text/plain, value: "{{message}}"}
    success_codes: [202]
  timeout: 20s
  missed_run_policy: ignore
