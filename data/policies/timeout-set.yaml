kind: policy
id: timeout-set
name: Jobs set a timeout
description: The default of five minutes suits few jobs, so each job should set its own timeout.
type: job
action: warn
rules:
  - name: timeout-required
    condition: {field: timeout, operator: exists}
    message: Jobs must have a timeout
  - name: timeout-short
    condition: {field: timeout, operator: less_or_equal, value: 1h}
    message: The timeout must be at most one hour
tests:
  - {document: {webhook: {url: "https://example.org/"}}, denied: true}
  - {document: {timeout: 5m}, denied: false}
  - {document: {timeout: 90m}, denied: true}
