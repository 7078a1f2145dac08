"""Time axes for charts in any time zone: converts times to positions and labels.

Vega supports only the browser's time zone and UTC, but a user may want a third. Charts therefore
never receive times. They receive numbers for positions, labels for the axis and text for tooltips.
In the hour that repeats when daylight saving time ends, later times are still drawn further to the
right.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from math import gcd
from typing import Any, Final
from zoneinfo import ZoneInfo

from analytics.charts.clock import moment
from analytics.charts.colors import GREY, GRID

TICKS_MAX: Final = 11
_MINUTE, _HOUR, _DAY = 60, 3_600, 86_400
_TICK_STEPS_S: Final = (
    *(1, 5, 10, 30, _MINUTE, 2 * _MINUTE, 5 * _MINUTE, 10 * _MINUTE, 15 * _MINUTE, 30 * _MINUTE),
    *(_HOUR, 2 * _HOUR, 3 * _HOUR, 6 * _HOUR, 12 * _HOUR),
    *(_DAY, 2 * _DAY, 5 * _DAY, 7 * _DAY, 14 * _DAY, 30 * _DAY, 60 * _DAY),
    *(180 * _DAY, 365 * _DAY, 1000 * _DAY),
)
_NAMED_DAYS: Final = 2 * _DAY
"""Largest tick step, in seconds, at which day labels include the weekday."""
_DATED_BY_YEAR: Final = 60 * _DAY
"""Smallest tick step at which labels include the year, as the axis spans several years."""

Json = dict[str, Any]


@dataclass(frozen=True, slots=True)
class TimeAxis:
    """The time range that a chart shows, and its time zone."""

    since: datetime
    until: datetime
    zone: str

    @property
    def span_ms(self) -> float:
        """The length of the axis in milliseconds."""
        return (self.until - self.since) / timedelta(milliseconds=1)

    def x(self, text: str | None) -> float | None:
        """Return a timestamp's position on the axis, in milliseconds from the start."""
        instant = moment(text)
        return None if instant is None else (instant - self.since) / timedelta(milliseconds=1)

    def time_at(self, x: float) -> datetime:
        """Return the time at a position on the axis."""
        return self.since + timedelta(milliseconds=x)

    def channel(self, field: str = "x") -> Json:
        """Return the Vega-Lite encoding of the axis, with ticks at round local times."""
        marks = ticks(self)
        labels = json.dumps({str(round(x)): label for x, label in marks})
        return {
            "field": field,
            "type": "quantitative",
            "title": None,
            "scale": {"domain": [0, self.span_ms], "nice": False, "zero": False},
            "axis": {
                "orient": "top",  # below many rows, it would be off the screen
                "values": [round(x) for x, _ in marks],
                "labelExpr": f"{labels}[datum.value]",
                "labelOverlap": "greedy",
                "labelColor": GREY,
                "gridColor": GRID,
                "domainColor": GRID,
                "tickColor": GRID,
            },
        }


def ticks(axis: TimeAxis) -> list[tuple[float, str]]:
    """Return the positions and labels of an axis's ticks, at round times in its time zone."""
    seconds = axis.span_ms / 1000
    step = next((step for step in _TICK_STEPS_S if seconds / step <= TICKS_MAX), _TICK_STEPS_S[-1])
    zone = ZoneInfo(axis.zone)
    marks = []
    for instant in _days(axis, step // _DAY) if step >= _DAY else _instants(axis, step):
        local = instant.astimezone(zone)
        x = (instant - axis.since) / timedelta(milliseconds=1)
        marks.append((x, local.strftime(_label_format(local, step))))
    return marks


def _label_format(local: datetime, step: int) -> str:
    if step >= _DATED_BY_YEAR:
        return "%-d %b %Y"
    if _DAY <= step <= _NAMED_DAYS:
        return "%a %-d %b"
    if (local.hour, local.minute, local.second) == (0, 0, 0):
        return "%-d %b"
    return "%H:%M" if step >= _MINUTE else "%H:%M:%S"


def _instants(axis: TimeAxis, step: int) -> Iterator[datetime]:
    """Yield the times at which the local clock is a multiple of `step` seconds past midnight."""
    zone = ZoneInfo(axis.zone)
    stride = gcd(step, 15 * _MINUTE)  # time zone offsets are multiples of 15 minutes
    first = -(-axis.since.timestamp() // stride) * stride
    instant = datetime.fromtimestamp(first, UTC)
    while instant <= axis.until:
        local = instant.astimezone(zone)
        if (local.hour * _HOUR + local.minute * _MINUTE + local.second) % step == 0:
            yield instant
        instant += timedelta(seconds=stride)


def _days(axis: TimeAxis, every: int) -> Iterator[datetime]:
    zone = ZoneInfo(axis.zone)
    day = axis.since.astimezone(zone).date()
    while True:
        midnight = datetime(day.year, day.month, day.day, tzinfo=zone).astimezone(UTC)
        if midnight > axis.until:
            return
        if midnight >= axis.since and day.toordinal() % every == 0:
            yield midnight
        day += timedelta(days=1)
