"""Collects the policy warnings that a node sends in its response headers."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Final

_COLLECTED: Final[ContextVar[list[dict[str, Any]] | None]] = ContextVar("warnings", default=None)
_TAKEN: Final[ContextVar[int]] = ContextVar("taken warnings", default=0)


@contextmanager
def collect_warnings() -> Iterator[list[dict[str, Any]]]:
    """Yield a list that collects each distinct warning from the API calls in the block.

    A warning has the keys `policy`, `rule`, `field` and `message`.
    """
    warnings: list[dict[str, Any]] = []
    token, taken_token = _COLLECTED.set(warnings), _TAKEN.set(0)
    try:
        yield warnings
    finally:
        _COLLECTED.reset(token)
        _TAKEN.reset(taken_token)


def take_new_warnings() -> list[dict[str, Any]]:
    """Return the warnings that were collected since the last call in this block."""
    collected, taken = _COLLECTED.get() or [], _TAKEN.get()
    _TAKEN.set(len(collected))
    return collected[taken:]


def record_warnings(text: str | None) -> None:
    """Record the warnings in a response header, if a caller is collecting them.

    Unexpected content is ignored, because a node of another release may use a different format.
    """
    collected = _COLLECTED.get()
    if not text or collected is None:
        return
    try:
        parsed = json.loads(text)
    except ValueError:
        return
    for warning in parsed if isinstance(parsed, list) else []:
        if isinstance(warning, dict) and warning not in collected:
            collected.append(warning)


def format_warning(warning: Mapping[str, Any]) -> str:
    """Format a policy warning as a sentence.

    >>> format_warning({"policy": "timeout-set", "message": "Jobs must have a timeout"})
    'Jobs must have a timeout (policy timeout-set)'
    """
    message, policy = str(warning.get("message", "")), warning.get("policy")
    return f"{message} (policy {policy})" if policy else message
