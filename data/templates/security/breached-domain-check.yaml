category: security
name: breached-domain-check
version: "1.0.0"
title: Breached addresses of a domain
description: >-
  Checks Have I Been Pwned for breached addresses in a verified domain. The run succeeds if there
  are none (404), and fails if there are some (200).
icon: gpp_maybe
tags: [hibp, breach, domain, untested, unconfirmed]
documentation: https://haveibeenpwned.com/API/v3#BreachedDomain
variables:
  domain: {title: Domain, required: true, example: example.org, pattern: "[A-Za-z0-9.-]+\\.[A-Za-z]{2,}"}
  hibp_key: {type: secret, title: API key, required: true}
  agent: {title: User agent, description: The service refuses requests without one., default: chronos-breach-check}
  schedule: {type: cron, title: Schedule, default: "0 7 * * 1"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://haveibeenpwned.com/api/v3/breacheddomain/{{domain}}"
    method: GET
    headers:
      User-Agent: "{{agent}}"
    auth: {type: api_key, header: hibp-api-key, api_key: "{{hibp_key}}"}
    success_codes: [404]
  timeout: 30s
  retry_policy: {max_attempts: 1}
