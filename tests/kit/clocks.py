"""Clocks that do not depend on when a test runs."""

from __future__ import annotations

from datetime import UTC, datetime

from engine.core.clock import SystemClock
from engine.core.ids import Instant
from tests.kit.jobs import SECOND

EPOCH: Instant = 1_800_000_000 * SECOND


class FixedStartClock(SystemClock):
    """A running clock that starts on a Wednesday in the past, before the files of any test."""

    def __init__(self) -> None:
        start_us = int(datetime(2026, 12, 2, 10, 20, 10, tzinfo=UTC).timestamp()) * SECOND
        self._offset_us = start_us - self.monotonic_us()

    def now_us(self) -> Instant:
        return self.monotonic_us() + self._offset_us

    def skip(self, seconds: int) -> None:
        self._offset_us += seconds * SECOND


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
