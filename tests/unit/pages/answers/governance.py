"""Policies, the audit log and compliance."""

from __future__ import annotations

from tests.unit.pages.answers.moments import AT
from tests.unit.pages.answers.resources import STORED

POLICY = {
    "kind": "policy",
    "id": "https-only",
    "name": "HTTPS only",
    "description": "",
    "type": "job",
    "action": "deny",
    "enabled": True,
    "rules": [{"name": "https", "condition": {"field": "webhook.url", "operator": "exists"}}],
    "tests": [],
    "version": 3,
    "created_at": AT,
    "updated_at": AT,
    "updated_by": "ann",
    "set_by": {},
    "used_by": [],
}
EXCEPTION = STORED | {
    "kind": "exception",
    "name": "old",
    "policy": "https-only",
    "rule": "",
    "about": ["report-*"],
    "reason": "It goes in March.",
    "owner": "ann",
    "until": AT,
    "approved_by": "",
    "used_by": [],
}
BROKEN = {
    "policy_id": "https-only",
    "policy_name": "HTTPS only",
    "rule_name": "https",
    "message": "Use HTTPS",
    "severity": "error",
    "field": "webhook.url",
    "actual_value": "http://h/",
}
PREVIEW = {
    "policy": "https-only",
    "type": "job",
    "words": "denies 14 of 3,102 jobs",
    "total": 3102,
    "denied": 14,
    "excepted": 0,
    "rules": [{"rule": "https", "denied": 14}],
    "first": [{"name": "default/a", "excepted_until": None, "violations": [BROKEN]}],
    "advice": [{"rule": "https", "says": "contradicts", "other": "plain"}],
    "unknown_fields": [{"field": "webhok.url", "hint": "did you mean webhook?"}],
    "tests": [],
}
HOLD = STORED | {
    "kind": "hold",
    "name": "case-17",
    "reason": "a letter",
    "namespaces": ["billing"],
    "jobs": [],
    "people": ["ann"],
    "protection": {"state": "active", "runs": 1200, "unmatched": [], "error": ""},
}
AUDITED = {
    "id": "7-0",
    "timestamp": AT,
    "user_id": "ann",
    "person": "per_a",
    "ip_address": "10.0.0.7",
    "action": "update_job",
    "resource": "job_a",
    "resource_name": "default/nightly-backup",
    "namespace": "default",
    "success": True,
    "error": "",
    "times": 1,
    "changes": [
        {"of": "default/backup", "field": "schedule", "before": "@daily", "after": "@hourly"}
    ],
    "details": {"value": 2},
}
HEAD = {
    "size": 7,
    "root": "00",
    "signed_at": AT,
    "key": "00",
    "fingerprint": "ab12:cd34",
    "signature": "00",
}
SOC2 = {
    "framework": "soc2",
    "title": "SOC 2 Type II",
    "edition": "2017",
    "passed": 0,
    "failed": 1,
    "unknown": 1,
    "manual": 1,
}
CONTROL = {
    "control_id": "A1.3",
    "control_name": "Backups were restored",
    "status": "failed",
    "needs_manual_evidence": False,
    "evidence": "No restore test has been attested.",
    "remediation": "Restore a backup and attest it.",
    "checks": ["attested"],
    "evaluated_at": AT,
}
MANUAL_CONTROL = CONTROL | {"status": "unknown", "needs_manual_evidence": True, "remediation": ""}
