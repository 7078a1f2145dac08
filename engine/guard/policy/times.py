"""The hours and days during which a policy is in force, in its own time zone."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from engine.core.clock import DAY_US, MINUTE_US
from engine.core.english import SHORT_WEEKDAYS
from engine.core.ids import Instant
from engine.model.kinds.policy import PolicySpec, span_of
from engine.timing.local_days import day_at, first_instant_showing
from engine.timing.schedule import Span
from engine.timing.zones import find_zone

_FIRST_DAY: Final = 3
"""1970-01-01 was a Thursday."""
LOOKBACK_US: Final = 400 * DAY_US


class PolicySchedule:
    """The recurring time windows during which a policy is in force."""

    def __init__(self, spec: PolicySpec):
        self.is_always = not (spec.hours or spec.days)
        self._zone = find_zone(spec.timezone)
        self._days = frozenset(map(SHORT_WEEKDAYS.index, spec.days)) or frozenset(range(7))
        self._span = span_of(spec.hours) if spec.hours else (0, 1440)

    def holds(self, at: Instant) -> bool:
        """Return whether the policy is in force at a given time."""
        return self.is_always or any(True for _ in self.spans(at, at))

    def spans(self, first: Instant, last: Instant) -> Iterator[Span]:
        """Yield the time spans in which the policy is in force that overlap `first` to `last`.

        Times more than about a year before `last` are ignored.
        """
        first = max(first, last - LOOKBACK_US)
        begin, end = self._span
        day = day_at(self._zone, first) - 1  # the previous day's span may extend past midnight
        while True:
            start = first_instant_showing(self._zone, day * DAY_US + begin * MINUTE_US)
            if start > last:
                return
            stop = first_instant_showing(self._zone, day * DAY_US + end * MINUTE_US)
            if start < stop and stop > first and (day + _FIRST_DAY) % 7 in self._days:
                yield start, stop
            day += 1
