"""A clock that a chaos experiment can set ahead, for as long as it renews the fault."""

from __future__ import annotations

from engine.core.clock import Clock
from engine.core.expiring import ExpiringValue
from engine.core.ids import Instant


class SkewedClock:
    """Wraps a clock and adds a deliberate, expiring offset to its wall time.

    Attributes:
        ahead_us: the offset in microseconds. Monotonic time is not affected.
    """

    def __init__(self, clock: Clock):
        self._now_us = clock.now_us
        self.monotonic_us = clock.monotonic_us
        self.ahead_us: ExpiringValue[int] = ExpiringValue(clock.monotonic_us)

    def now_us(self) -> Instant:
        """Return the wall time in microseconds since the Unix epoch, plus any injected offset."""
        if ahead_us := self.ahead_us.value:
            self.ahead_us.hits += 1
            return self._now_us() + ahead_us
        return self._now_us()
