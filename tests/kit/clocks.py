"""A manually controlled clock for tests."""

from __future__ import annotations

from engine.core.ids import Instant
from tests.kit.jobs import SECOND

EPOCH: Instant = 1_800_000_000 * SECOND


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
