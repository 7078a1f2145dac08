"""The initial values of the job editor."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from app.console.drafts import Draft
from app.console.widgets.target import EMPTY_WEBHOOK, error_belongs_to

NEW_JOB: dict[str, Any] = {
    "name": "",
    "namespace": "default",
    "description": "",
    "schedule": "*/5 * * * *",
    "timezone": "UTC",
    "dialect": "debian",
    "dst": "debian",
    "starts_at": None,
    "ends_at": None,
    "calendar": "",
    "on_closed": "skip",
    "webhook": EMPTY_WEBHOOK,
    "retry_policy": {
        "max_attempts": 3,
        "initial_interval": "1s",
        "max_interval": "1m",
        "multiplier": 2.0,
    },
    "timeout": "5m",
    "concurrency": "forbid",
    "guarantee": "at_least_once",
    "missed_run_policy": "execute_one",
    "catch_up_window": None,
    "tags": {},
    "semaphores": [],
    "on_full": "wait",
    "after_last_run": "keep",
    "pause_after_failures": 0,
    "anomaly_sensitivity": "normal",
    "dependencies": None,
    "region_config": None,
    "window": "0s",
    "window_start": "drawn",
    "enabled": True,
}


def needs_attention(draft: Draft, names: Iterable[str]) -> bool:
    """Return whether any given job field differs from its default or has an error."""
    return any(
        draft.base.get(name, NEW_JOB[name]) != NEW_JOB[name]
        or any(error_belongs_to(field, name) for field, _ in draft.errors)
        for name in names
    )
