"""The local window: nodes keep only recent runs, while cold storage keeps the older ones."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from engine.core.clock import rfc3339
from engine.core.ids import Instant

if TYPE_CHECKING:
    from engine.history.readable import Readable

LOCAL_SINCE_MARKER: Final = "local since"
"""Marker in the `derived` table for the time from which this node has all runs."""


def window_notice(history: Readable, since_us: Instant = 0) -> str:
    """Return a warning if a result that starts at a time lacks runs that left the nodes, or ""."""
    start_us = history.cold_storage.local_since_us
    if since_us >= start_us:
        return ""
    day = rfc3339(start_us)[:10]
    return f"This covers only the runs since {day} (UTC); earlier ones are in cold storage."
