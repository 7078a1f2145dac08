"""The W3C trace context of the caller that requests a run."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

import msgspec

TRACEPARENT: Final = "traceparent"
"""The name of the trace context's HTTP header and CloudEvents attribute."""
_FORMAT: Final = re.compile(r"00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}")


def valid_traceparent(value: object) -> str:
    """Return the value if it is a valid `traceparent`, or else "", as the standard requires.

    >>> valid_traceparent(f"00-{'a' * 32}-{'b' * 16}-01")[-5:], valid_traceparent("00-a-b-01")
    ('bb-01', '')
    """
    return value if isinstance(value, str) and _FORMAT.fullmatch(value) else ""


def traceparent_of_events(events: Sequence[str]) -> str:
    """Return the trace context of the last of some JSON-encoded CloudEvents."""
    if not events or TRACEPARENT not in events[-1]:
        return ""
    return valid_traceparent(msgspec.json.decode(events[-1]).get(TRACEPARENT))
