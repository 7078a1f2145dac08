"""A region's agreed load, which changes in steps so that jobs do not move back and forth."""

from __future__ import annotations

from typing import Final

FULL: Final = 90
"""Load, in percent, at which a region starts to offload jobs to other regions."""
_EASY: Final = 70
_MOST: Final = 140


def next_load(load: int, measured: float) -> int:
    """Return a region's next agreed load, one step closer to its measured load.

    The agreed load of a full region keeps rising, which offloads more jobs, until its measured load
    falls.

    >>> next_load(40, 55), next_load(40, 65), next_load(80, 95), next_load(90, 95)
    (40, 60, 90, 100)

    Args:
        load: the previously agreed load.
        measured: the share of its capacity that the region uses, in percent.
    """
    if load >= FULL:
        return min(_MOST, load + 10 * ((measured >= FULL) - (measured < _EASY)))
    if measured >= min(load + 20, FULL):
        return min(FULL, load + 20)
    return load - 20 if measured < load - 20 else load


def share_passed_on(load: int) -> float:
    """Return the share of jobs that a region offloads: 10% at `FULL`, and 10% more per step.

    >>> share_passed_on(89), share_passed_on(90), share_passed_on(140)
    (0.0, 0.1, 0.6)
    """
    return max(0, load // 10 - FULL // 10 + 1) / 10
