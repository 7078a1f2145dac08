"""What the node warns of beside its answers, for whoever listens."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Final

HEADER: Final = "X-Chronos-Warnings"
_HEARD: Final[ContextVar[list[dict[str, Any]] | None]] = ContextVar("heard", default=None)


@contextmanager
def hearing() -> Iterator[list[dict[str, Any]]]:
    """A list that gets each warning of the calls made inside, once.

    A warning has `policy`, `rule`, `field` and `message`.
    """
    heard: list[dict[str, Any]] = []
    token = _HEARD.set(heard)
    try:
        yield heard
    finally:
        _HEARD.reset(token)


def hear(text: str | None) -> None:
    """Take the header of an answer; a node of another release may say something else in it."""
    heard = _HEARD.get()
    if not text or heard is None:
        return
    try:
        found = json.loads(text)
    except ValueError:
        return
    for one in found if isinstance(found, list) else []:
        if isinstance(one, dict) and one not in heard:
            heard.append(one)


def warning_words(warning: Mapping[str, Any]) -> str:
    """A warning in a sentence.

    >>> warning_words({"policy": "timeout-set", "message": "Jobs must have a timeout"})
    'Jobs must have a timeout (policy timeout-set)'
    """
    message, policy = str(warning.get("message", "")), warning.get("policy")
    return f"{message} (policy {policy})" if policy else message
