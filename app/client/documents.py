"""Separates the fields that users write from those that Chronos adds to a document."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

SET_BY_CHRONOS: Final = frozenset(
    {
        *("id", "version", "created_at", "updated_at", "updated_by"),
        *("next_run", "last_run", "last_status", "health", "ping", "waited_for_by"),
        *("words", "next", "clock_change", "effect", "paused", "canary", "suspended_reason"),
        *("needs_review", "authored_by", "approved_by"),
    }
)
"""Read-only fields of a job document, which Chronos sets itself."""


def as_written(resource: Mapping[str, Any]) -> dict[str, Any]:
    """Return only the fields of a resource that users set, without defaults or metadata."""
    fields = {
        "kind",
        "id",
        "name",
        "namespace",
        *resource.get("set_by", resource.keys() - SET_BY_CHRONOS),
    }
    return {name: value for name, value in resource.items() if name in fields}


def name_of(resource: Mapping[str, Any]) -> str:
    """Return a resource's identifier: its `id` if the name is a title, or else its name."""
    return str(resource.get("id") or resource["name"])
