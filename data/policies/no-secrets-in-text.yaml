kind: policy
id: no-secrets-in-text
name: No secrets in plain text
description: "Jobs must use ${secret:NAME} for passwords and tokens. Policies see a plain-text secret as ***."
type: job
action: deny
rules:
  - name: credentials
    condition: {field: webhook.auth, operator: not_contains, value: "***"}
    message: "Credentials must be stored as a secret; use ${secret:NAME}"
  - name: headers
    condition: {field: webhook.headers, operator: not_contains, value: "***"}
    message: "Headers must not contain secrets in plain text; use ${secret:NAME}"
  - name: url
    condition: {field: webhook.url, operator: not_contains, value: "***"}
    message: "The URL must not contain secrets in plain text; use ${secret:NAME}"
  - name: anywhere
    condition: {field: literal_secrets, operator: not_exists}
    message: "Bodies, inputs and variables must not contain secrets in plain text; use ${secret:NAME} in the request"
tests:
  - {document: {webhook: {url: "https://example.org/", body: '{"login": {"password": "abc"}}'}}, denied: true}
  - {document: {webhook: {url: "https://example.org/", auth: {type: bearer, token: abc}}}, denied: true}
  - {document: {webhook: {url: "https://example.org/?token=abc"}}, denied: true}
  - {document: {webhook: {url: "https://example.org/", headers: {X-Api-Key: abc}}}, denied: true}
  - {document: {webhook: {url: "https://example.org/", auth: {type: bearer, token: "${secret:slack}"}}}, denied: false}
