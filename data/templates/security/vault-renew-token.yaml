category: security
name: vault-renew-token
version: "1.1.0"
title: Renew a Vault token
description: >-
  Renews a periodic Vault token before it expires.
changes: >-
  The run fails unless Vault returns the token's new lifetime.
icon: key
tags: [vault, token, untested]
documentation: https://developer.hashicorp.com/vault/api-docs/auth/token#renew-a-token-self
variables:
  vault_url: {type: url, title: Vault, required: true, example: "https://vault.example.org:8200"}
  vault_token: {type: secret, title: Token to renew, required: true}
  increment: {type: duration, title: Renewal period, default: 72h, min: 1m, max: 768h}
  schedule: {type: cron, title: Schedule, default: "0 */12 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{vault_url}}/v1/auth/token/renew-self"
    method: POST
    headers:
      Content-Type: application/json
      X-Vault-Token: "{{vault_token}}"
    body: {increment: "{{increment}}"}
  timeout: 30s
  retry_policy: {max_attempts: 5, initial_interval: 10s, max_interval: 5m}
  missed_run_policy: execute_one
  success_condition: "response.json.auth.lease_duration > 0"
