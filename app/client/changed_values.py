"""Words the values of a job that a document would change."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from typing import Any, Final

VALUE_CHARS_MAX: Final = 60


def describe_value_change(change: Mapping[str, Any]) -> str:
    """Return a field's name with its old and new value.

    >>> describe_value_change({"field": "timeout", "before": None, "after": "24h"})
    'timeout: (not set) -> 24h'
    """
    return f"{change['field']}: {_short(change['before'])} -> {_short(change['after'])}"


def fields_with_values(fields: Iterable[str], values: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return the names of changed fields, each with its values if those are known."""
    described = {change["field"]: describe_value_change(change) for change in values}
    return [described.get(name, name) for name in fields]


def _short(value: Any) -> str:
    if value in (None, "", {}):
        return "(not set)"
    text = value if isinstance(value, str) and value.isprintable() else json.dumps(value)
    return text if len(text) <= VALUE_CHARS_MAX else f"{text[:VALUE_CHARS_MAX]}..."
