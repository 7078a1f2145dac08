category: security
name: vault-rotate-database-root
version: "1.0.0"
title: Rotate a database root password
description: >-
  Changes the password that Vault uses to manage a database. Afterwards, only Vault knows the
  password.
icon: autorenew
tags: [vault, database, rotation, untested]
documentation: https://developer.hashicorp.com/vault/api-docs/secret/databases#rotate-root-credentials
variables:
  vault_url: {type: url, title: Vault, required: true, example: "https://vault.example.org:8200"}
  vault_token: {type: secret, title: Token, required: true}
  mount: {title: Secrets engine path, default: database, pattern: "[A-Za-z0-9_/-]+"}
  connection: {title: Connection, required: true, example: orders-postgres, pattern: "[A-Za-z0-9_-]+"}
  schedule: {type: cron, title: Schedule, default: "0 3 1 * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{vault_url}}/v1/{{mount}}/rotate-root/{{connection}}"
    method: POST
    headers:
      X-Vault-Token: "{{vault_token}}"
    success_codes: [200, 204]
  timeout: 1m
  retry_policy: {max_attempts: 1}
