"""A clock that an experiment may have ahead, for as long as it looks after it."""

from __future__ import annotations

from engine.core.clock import Clock
from engine.core.ids import Instant
from engine.core.lasting import Lasting


class WrongClock:
    """The clock of the machine, and by how much it is ahead on purpose.

    Attributes:
        ahead_us: microseconds; what measures intervals stays right.
    """

    def __init__(self, clock: Clock):
        self._now_us = clock.now_us
        self.monotonic_us = clock.monotonic_us
        self.ahead_us: Lasting[int] = Lasting(clock.monotonic_us)

    def now_us(self) -> Instant:
        """Wall time as it would be read, microseconds since the epoch, UTC."""
        if ahead_us := self.ahead_us.value:
            self.ahead_us.hits += 1
            return self._now_us() + ahead_us
        return self._now_us()
