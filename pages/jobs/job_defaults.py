"""The initial values of the job editor."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from app.console.drafts import Draft
from app.console.widgets.target import EMPTY_WEBHOOK, has_error
from engine.model.jobs.job import COMMAND, COMMAND_PROTOCOLS
from engine.model.jobs.short_form import CRON_DEFAULTS

NEW_JOB: dict[str, Any] = {
    "name": "",
    "namespace": "default",
    "description": "",
    "schedule": "",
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


def target_defaults(protocol: str, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return a target type's own defaults, for the fields of a new job that were not changed."""
    defaults = CRON_DEFAULTS | {"repeatable": True}
    names = defaults if protocol == COMMAND else ("timeout", "retry_policy")
    return {
        name: defaults[name]
        for name in names
        if protocol in COMMAND_PROTOCOLS and values.get(name) == NEW_JOB.get(name)
    }


def needs_attention(draft: Draft, names: Iterable[str]) -> bool:
    """Return whether any given job field differs from its default or has an error."""
    return any(
        draft.base.get(name, NEW_JOB[name]) != NEW_JOB[name] or has_error(draft, name)
        for name in names
    )
