"""A value that holds for a while only: whoever wants it for longer gives it again.

So each fault on purpose has its own end where it acts. Nobody has to be there to take it back.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, Generic, TypeVar

from engine.core.clock import SECOND_US, SystemClock

T = TypeVar("T")
_MACHINE: Final = SystemClock()

LASTS_US: Final = 4 * SECOND_US
"""So long a fault holds that is not given again: with its way here less than 5 s."""


class Lasting(Generic[T]):
    """See the module; given in one thread, and read in any.

    Args:
        monotonic_us: microseconds of a clock that nobody sets.

    Attributes:
        hits: incremented by the code that applies the value, each time it changes an outcome.
    """

    __slots__ = ("_held", "_monotonic_us", "hits")

    def __init__(self, monotonic_us: Callable[[], int] = _MACHINE.monotonic_us):
        self._monotonic_us = monotonic_us
        self._held: tuple[T, int] | None = None
        self.hits = 0

    def give(self, value: T, lasts_us: int) -> None:
        """Have it hold for so long from now on; not at all where that is 0."""
        self._held = (value, self._monotonic_us() + lasts_us) if lasts_us > 0 else None

    @property
    def value(self) -> T | None:
        """What holds now."""
        held = self._held
        return held[0] if held is not None and self._monotonic_us() < held[1] else None
