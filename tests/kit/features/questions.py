"""The jobs and the time that questions about runs refer to."""

from __future__ import annotations

from datetime import UTC, datetime

from app.features.assistant.questions.catalog import Catalog

NOW = datetime(2025, 3, 12, 12, tzinfo=UTC)
JOBS = {  # namespace, hours between runs, seconds per run, share of failures
    "ledger-sync": ("finance", 9, 20, 0.3),
    "payments-sync": ("finance", 13, 45, 0.12),
    "report-build": ("shop", 11, 280, 0.2),
    "feed-poll": ("shop", 7, 2, 0.05),
    "index-rebuild": ("default", 24, 400, 0.1),
    "backup": ("default", 48, 100, 0.0),
    "old-export": ("default", 0, 0, 0.0),
}
CATALOG = Catalog(
    [(namespace, name) for name, (namespace, *_) in JOBS.items()], errors=["connection refused"]
)
