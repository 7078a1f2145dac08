"""Converts the random start delay of other schedulers into a job's `window`."""

from __future__ import annotations

from typing import NamedTuple

from engine.core.clock import SECOND_US
from engine.core.durations import format_duration
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.timing.interval import shortest_interval
from engine.timing.parse import Timing, schedule_of


class StartWindow(NamedTuple):
    """A job's `window` value, and how it differs from the source system's start delay."""

    window: str
    differs: tuple[str, ...] = ()


def window_of(timing: Timing, delay_us: Instant) -> StartWindow:
    """Return the `window` for a start delay, shortened to end before the next fire time."""
    delay = format_duration(delay_us)
    try:
        shortest = shortest_interval(schedule_of(timing))
    except InvalidDocument:  # reported later, when the job is parsed
        return StartWindow(delay)
    if shortest is None or delay_us < shortest:
        return StartWindow(delay)
    window = format_duration(shortest - SECOND_US)
    if delay_us == shortest:  # the original also starts before its next fire time
        return StartWindow(window)
    return StartWindow(
        window, (f"starts up to {window} late, whereas the original starts up to {delay} late",)
    )
