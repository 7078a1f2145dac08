"""A value that expires unless it is renewed.

Injected faults use it so that they end on their own, even if nothing is left running to remove
them.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from engine.core.clock import SECOND_US, SystemClock

_SYSTEM_CLOCK: Final = SystemClock()

FAULT_TTL_US: Final = 4 * SECOND_US
"""How long an injected fault lasts unless renewed. With delivery time it is under 5 s."""


class ExpiringValue[T]:
    """A value that expires unless it is renewed. Set it in one thread and read it in any.

    Args:
        monotonic_us: returns the monotonic time in microseconds.

    Attributes:
        hits: incremented by the code that applies the value, each time it changes an outcome.
    """

    __slots__ = ("_held", "_monotonic_us", "hits")

    def __init__(self, monotonic_us: Callable[[], int] = _SYSTEM_CLOCK.monotonic_us):
        self._monotonic_us = monotonic_us
        self._held: tuple[T, int] | None = None
        self.hits = 0

    def set_value(self, value: T, lasts_us: int) -> None:
        """Set the value for `lasts_us` microseconds from now, or clear it if that is 0."""
        self._held = (value, self._monotonic_us() + lasts_us) if lasts_us > 0 else None

    @property
    def value(self) -> T | None:
        """The current value, or None if it has expired or was never set."""
        entry = self._held
        return entry[0] if entry is not None and self._monotonic_us() < entry[1] else None
