"""Marks the parts of a step's output in which a secret was redacted.

Users see such a part with `***`. An expression that reads it fails, because it is no longer the
value that the step produced. The other parts of the output stay usable.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

REDACTED: Final = "$chronos.redacted"


def as_redacted(shown: Any) -> dict[str, Any]:
    """Return the stored form of a part that had a secret, given what is left of it."""
    return {REDACTED: shown}


def is_marked(value: Any) -> bool:
    return type(value) is dict and REDACTED in value


def with_changes_marked(value: Any, shown: Any) -> Any:
    """Return the redacted copy of a value, with a mark on each of the smallest parts that differ.

    >>> with_changes_marked({"rows": 3, "path": "s3://b/1"}, {"rows": 3, "path": "s3://***/1"})
    {'rows': 3, 'path': {'$chronos.redacted': 's3://***/1'}}
    """
    if value == shown:
        return shown
    if isinstance(value, dict) and isinstance(shown, dict):
        if is_marked(value) and len(shown) == 1:  # it is being redacted again
            return as_redacted(*shown.values())
        if value.keys() == shown.keys():
            return {key: with_changes_marked(part, shown[key]) for key, part in value.items()}
    if isinstance(value, list) and isinstance(shown, list) and len(value) == len(shown):
        return [*map(with_changes_marked, value, shown, strict=True)]
    return as_redacted(shown)


def marked_paths(value: Any, path: str = "") -> Iterator[str]:
    """Yield the paths of a value's marked parts.

    >>> [*marked_paths({"rows": [{"link": as_redacted("***")}]})]
    ['.rows[0].link']
    """
    if is_marked(value):
        yield path
    elif isinstance(value, Mapping):
        for key, part in value.items():
            yield from marked_paths(part, f"{path}.{key}")
    elif isinstance(value, list):
        for index, part in enumerate(value):
            yield from marked_paths(part, f"{path}[{index}]")


def without_marks(value: Any) -> Any:
    """Return a value as users see it."""
    if is_marked(value):
        return without_marks(value[REDACTED])
    if isinstance(value, dict):
        return {key: without_marks(part) for key, part in value.items()}
    return [*map(without_marks, value)] if isinstance(value, list) else value
