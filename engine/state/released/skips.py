"""Writes skips for nodes of earlier releases, which expect exactly seven fields."""

from __future__ import annotations

from typing import Any, Final

from msgspec import structs

from engine.state.messages.executions import Skip

_FIELDS_WITH_SKIPS: Final = ("skips", "superseded", "pings", "skip")


def with_untyped_skips(value: Any) -> Any:
    """Return a command, or a part of one, without the later fields of its skips."""
    if isinstance(value, Skip):
        return value[:7]
    if isinstance(value, tuple):
        return tuple(map(with_untyped_skips, value))
    parts = {name: getattr(value, name, None) for name in _FIELDS_WITH_SKIPS}
    changes = {name: with_untyped_skips(part) for name, part in parts.items() if part}
    return structs.replace(value, **changes) if changes else value
