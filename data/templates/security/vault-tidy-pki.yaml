category: security
name: vault-tidy-pki
version: "1.0.0"
title: Tidy a Vault PKI
description: >-
  Starts removing expired certificates from Vault's certificate store and revocation list. The run
  does not wait for the result.
icon: inventory
tags: [vault, pki, certificate, starts-only, untested]
documentation: https://developer.hashicorp.com/vault/api-docs/secret/pki#tidy
variables:
  vault_url: {type: url, title: Vault, required: true, example: "https://vault.example.org:8200"}
  vault_token: {type: secret, title: Token, required: true}
  mount: {title: Secrets engine path, default: pki, pattern: "[A-Za-z0-9_/-]+"}
  buffer: {type: duration, title: Time to keep expired certificates, default: 72h, min: 1h}
  schedule: {type: cron, title: Schedule, default: "0 2 * * 0"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{vault_url}}/v1/{{mount}}/tidy"
    method: POST
    headers:
      Content-Type: application/json
      X-Vault-Token: "{{vault_token}}"
    body: {tidy_cert_store: true, tidy_revoked_certs: true, safety_buffer: "{{buffer}}"}
    success_codes: [200, 202]
  timeout: 1m
