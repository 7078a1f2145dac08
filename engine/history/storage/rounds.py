"""Times the history's background work: how long it is deferred, and when in a second it runs."""

from __future__ import annotations

from typing import Final

from engine.core.clock import SECOND_US
from engine.core.ids import Instant

DEFERRAL_S: Final = 4.0
"""How long a few new rows wait to be written and exported, unless a reader needs them.

Programs that read the exported files rely on them being at most five seconds old.
"""
DEFERRED_ROWS_MAX: Final = 1_000
"""More rows are not deferred, so that a reader waits only for a short write."""
MIDDLE_US: Final = SECOND_US // 2  # most jobs are due on a whole second


def pause_s(now_us: Instant, interval_s: float) -> float:
    """Return the seconds to wait so that the next background round starts mid-second.

    The result differs from `interval_s` by at most half a second. Intervals shorter than a second
    are not adjusted.

    >>> pause_s(700_000, 2.0), pause_s(700_000, 0.1)
    (1.8, 0.1)
    """
    if interval_s < 1:
        return interval_s
    until_us = now_us + round(interval_s * SECOND_US)
    return (until_us - until_us % SECOND_US + MIDDLE_US - now_us) / SECOND_US
