"""Words a failure from its error and its cause line. The CLI imports this, so it stays small."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def beyond_error(error: str, cause_line: str) -> str:
    """Return what a run's cause line says that its error does not.

    >>> beyond_error("load: HTTP 503", "HTTP 503: queue is full"), beyond_error("a: b", "b")
    ('queue is full', '')
    """
    if cause_line.removesuffix("…").strip() in " ".join(error.split()):
        return ""
    start, _, rest = cause_line.partition(": ")
    return rest if error.endswith(start) else cause_line


def with_cause(error: str, cause_line: str) -> str:
    """Return an error, followed by its cause.

    >>> with_cause("exit status 1", "KeyError: 'day'"), with_cause("HTTP 503", "HTTP 503")
    ("exit status 1: KeyError: 'day'", 'HTTP 503')
    """
    return ": ".join(filter(None, (error, beyond_error(error, cause_line))))


def failure_text(run: Mapping[str, Any]) -> str:
    """Return why a run in its API format did not succeed."""
    return with_cause(run.get("error") or run.get("reason") or "", run.get("cause_line") or "")
