"""Clocks that do not depend on when a test runs."""

from __future__ import annotations

from calendar import WEDNESDAY

from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, SystemClock, to_datetime
from engine.core.ids import Instant
from engine.core.version import BUILT_US
from tests.kit.jobs import SECOND

EPOCH: Instant = 1_800_000_000 * SECOND


class FixedStartClock(SystemClock):
    """A running clock that starts at 10:20:10 UTC on the Wednesday after this build's date."""

    def __init__(self) -> None:
        days = 7 - (to_datetime(BUILT_US).weekday() - WEDNESDAY) % 7
        start_us = BUILT_US + days * DAY_US + 10 * HOUR_US + 20 * MINUTE_US + 10 * SECOND
        self._offset_us = start_us - self.monotonic_us()

    def now_us(self) -> Instant:
        return self.monotonic_us() + self._offset_us


class SetClock:
    """A wall clock and a monotonic clock that only move when a test moves them."""

    def __init__(self) -> None:
        self.wall, self.monotonic = EPOCH, 0

    def now_us(self) -> Instant:
        return self.wall

    def monotonic_us(self) -> int:
        return self.monotonic

    def pass_(self, us: int) -> None:
        """Advance both clocks by `us` microseconds."""
        self.wall += us
        self.monotonic += us

    def step(self, us: int) -> None:
        """Shift only the wall clock by `us` microseconds."""
        self.wall += us
