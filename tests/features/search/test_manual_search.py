"""Tests that a search of the manual for a standard term finds the right page first."""

from __future__ import annotations

from tests.kit.questions import SearchBench

PAGES = {
    "circuit breaker": "targets/circuit-breakers",
    "DAG": "scheduling/workflows",
    "GitOps": "integrations/gitops",
    "high availability": "getting-started/high-availability",
    "jitter": "scheduling/retries-and-timeouts",
    "autoscaling": "insights/autoscaling",
    "cron expression": "scheduling/schedules",
    "time zone": "scheduling/schedules",
    "daylight saving time": "scheduling/schedules",
    "exponential backoff": "scheduling/retries-and-timeouts",
    "misfire": "scheduling/backfills",
    "backfill": "scheduling/backfills",
    "dead letter queue": "scheduling/dead-letters",
    "idempotency": "explanation/delivery-guarantees",
    "exactly once": "explanation/delivery-guarantees",
    "leader election": "getting-started/high-availability",
    "RBAC": "security/users-and-roles",
    "OIDC": "security/single-sign-on",
    "mTLS": "security/tls",
    "audit trail": "security/audit-log",
    "disaster recovery": "operations/backup-and-restore",
    "rolling upgrade": "operations/upgrades",
    "dead man's switch": "monitoring/heartbeats",
    "OpenTelemetry": "monitoring/tracing",
    "maintenance window": "scheduling/pauses",
    "holidays": "scheduling/calendars",
    "overlapping runs": "scheduling/concurrency",
    "multi-tenancy": "security/quotas",
    "SSRF": "security/egress",
    "PagerDuty": "monitoring/alerts",
}


def test_standard_terms_find_their_page_first() -> None:
    bench = SearchBench()
    first = {term: next(bench.names(f"kind:manual {term}"), None) for term in PAGES}
    assert first == {term: f"doc:{page}" for term, page in PAGES.items()}
