"""Maps instants to the 168 hours of the week."""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import NDArray

from engine.core.clock import HOUR_US, SECOND_US
from engine.timing.zones import find_zone

_EPOCH_HOUR: Final = 72
"""Hour of the week at the Unix epoch, which was a Thursday."""


def hours_of_week(at_us: NDArray[np.int64], timezone: str = "UTC") -> NDArray[np.int64]:
    """Return each instant's hour of the week in an IANA time zone, where 0 is Monday 00:00.

    Instants are in microseconds UTC.

    >>> hours_of_week(np.array([0, 3_600_000_000]), "Europe/Berlin")  # a Thursday, 01:00 there
    array([73, 74])

    Raises:
        InvalidDocument: the time zone does not exist.
    """
    return (local_times(at_us, timezone) // HOUR_US + _EPOCH_HOUR) % 168


def local_times(at_us: NDArray[np.int64], timezone: str) -> NDArray[np.int64]:
    """Return each instant's wall-clock time in an IANA time zone, in microseconds since 1970."""
    seconds = np.asarray(at_us, dtype=np.int64) // SECOND_US
    table = find_zone(timezone).grow(int(seconds.max(initial=0)))
    segments = np.searchsorted(np.array(table.starts), seconds, side="right") - 1
    return np.asarray((seconds + np.array(table.offsets)[segments]) * SECOND_US, dtype=np.int64)
