kind: policy
id: https-only
name: Jobs use HTTPS
description: Prevents requests from being read or changed in transit.
type: job
action: deny
rules:
  - name: https-only
    condition: {any: [{field: webhook, operator: not_exists}, {field: webhook.url, operator: starts_with, value: "https://"}]}
    message: Jobs must call a URL that begins with https://
tests:
  - {document: {webhook: {url: "http://example.org/run"}}, denied: true}
  - {document: {webhook: {url: "HTTPS://example.org/run"}}, denied: false}
  - {document: {dispatch: {type: http, http: {url: "http://example.org/"}}}, denied: true}
  - {document: {dispatch: {type: heartbeat, heartbeat: {grace: 10m}}}, denied: false}
