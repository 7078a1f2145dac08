"""The route of policies, and a user who may write them."""

from __future__ import annotations

import yaml

POLICIES, JOBS = "/api/v1/policies", "/api/v1/jobs"
SECURITY = yaml.safe_load("""
kind: policy
id: production-security
name: Production Security Rules
type: job
severity: error
action: deny
rules:
  - name: https-only
    condition: {field: webhook.url, operator: starts_with, value: "https://"}
    message: "Production jobs must use HTTPS"
  - name: timeout-required
    condition: {field: timeout, operator: exists}
    message: "Jobs must have a timeout configured"
""")
