"""Names the limit that an attempt has exceeded."""

from __future__ import annotations

from engine.core.durations import format_duration


def within_timeout(timeout_us: int) -> str:
    """Return the end of a timeout's error, with the limit as the job's document has it.

    >>> within_timeout(90_000_000)
    "within the job's timeout of 1m30s"
    """
    return f"within the job's timeout of {format_duration(timeout_us)}"
