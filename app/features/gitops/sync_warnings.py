"""Stores a sync's warnings among its ignored paths, so that every release can read the state."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

WARNINGS_MAX: Final = 100
_PREFIX: Final = "/warning "
"""The start of a warning's key. No path in a repository starts with a slash."""


def with_warnings(ignored: Mapping[str, str], warnings: Sequence[str]) -> dict[str, str]:
    """Return the value to store as `RepositorySyncState.ignored`."""
    return {**ignored, **{f"{_PREFIX}{index:03}": text for index, text in enumerate(warnings)}}


def stored_warnings(stored: Mapping[str, str]) -> list[str]:
    return [text for key, text in stored.items() if key.startswith(_PREFIX)]


def ignored_paths(stored: Mapping[str, str]) -> dict[str, str]:
    return {key: text for key, text in stored.items() if not key.startswith(_PREFIX)}
