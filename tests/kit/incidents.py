"""A factory of incidents for tests."""

from __future__ import annotations

from typing import Any

from engine.model.incident import AlertKind, Incident


def incident(**fields: Any) -> Incident:
    """Return an open incident for a failed job."""
    defaults: dict[str, Any] = {
        "id": "inc_1",
        "key": "failed:x",
        "kind": AlertKind.FAILED,
        "title": "a failed",
        "cause": "HTTP 500",
        "opened_us": 1_000_000,
        "last_us": 1_000_000,
    }
    return Incident(**defaults | fields)
