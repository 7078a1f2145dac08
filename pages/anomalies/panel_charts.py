"""The charts of anomalies that a panel can draw: a change of level, and failures by hour."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from math import ceil
from typing import TYPE_CHECKING, Final

from analytics.charts.units import axis_unit, round_step
from app.console.panel import Element
from app.console.panel.small_bars import Bar, bar_chart, small_bars
from app.console.panel.small_chart import HEADROOM, Label, small_chart
from app.console.table import Link
from pages.anomalies.wording import failing_hour
from pages.explore.trend_tiles import amount, relative_change, time_label, trend_line

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

HEIGHT_PX: Final = 280
TIME_LABELS: Final = 5
SMALL_BARS_MAX: Final = 12
"""With more hours, a small bar shows the worse of two."""
BY_HOUR: Final = "Failure rate by hour"


def shows_level(anomaly: types.Finding, trend: types.Trend) -> bool:
    """Return whether a trend shows its anomaly. It hides single runs and the jobs of a group."""
    is_measured = anomaly["signal"] in ("duration", "metric")
    return is_measured and not anomaly.get("members") and relative_change(trend) is not None


def level_chart(trend: types.Trend, target: Link, edits: Sequence[tuple[datetime, str]]) -> Element:
    """Return a trend with both axes. `edits` has the local time and the label of each mark."""
    line = trend_line(trend, HEIGHT_PX, has_axis=False)
    times = [time_label(trend, time) for time in trend["times"]]
    points = [
        point._replace(label=f"{time}: {amount(point.y, trend['unit'])}", target=target)
        for point, time in zip(line.points, times, strict=True)
    ]
    labelled = {round(n * (len(points) - 1) / (TIME_LABELS - 1)) for n in range(TIME_LABELS)}
    marks = (Label(at.replace(tzinfo=UTC).timestamp(), text) for at, text in edits)
    chart = replace(
        line,
        points=points,
        x_labels=[Label(points[index].x, times[index]) for index in sorted(labelled)],
        y_labels=_value_labels(max(trend["values"], key=abs), trend["unit"]),
        marks=[mark for mark in marks if points[0].x <= mark.at <= points[-1].x],
    )
    return small_chart(chart)


def hour_bars(anomaly: types.Finding, hours: Sequence[types.HourFailures]) -> Element:
    """Return a failing hour's small chart, for its row."""
    bars = _hour_bars(anomaly, hours)
    size = ceil(len(bars) / SMALL_BARS_MAX)
    return small_bars([max(bars[at : at + size]) for at in range(0, len(bars), size)], BY_HOUR)


def hour_chart(anomaly: types.Finding, hours: Sequence[types.HourFailures]) -> Element:
    """Return the failure rate of each hour in which a job runs, with the failing one marked."""
    bars = _hour_bars(anomaly, hours)
    worst = max(bars)
    description = f"{BY_HOUR}, which is highest at {worst.label}: {worst.text}"
    return bar_chart(bars, description, _value_labels(worst.value, "share"))


def _hour_bars(anomaly: types.Finding, hours: Sequence[types.HourFailures]) -> list[Bar]:
    rates = sorted((f"{row['hour']:02}:00", row["failed"] / (row["runs"] or 1)) for row in hours)
    marked = failing_hour(anomaly)
    return [Bar(rate, hour == marked, hour, f"{rate:.0%}") for hour, rate in rates]


def _value_labels(extreme: float, unit: str) -> list[Label]:
    """Return round values from zero to about the extreme one.

    >>> [label.text for label in _value_labels(131_000, "exact")]
    ['0', '50k', '100k']
    """
    if not extreme:
        return [Label(0, "0")]
    size, suffix = _axis_unit(abs(extreme), unit)
    step = round_step(abs(extreme) / size / 5) * (1 if extreme > 0 else -1)
    ticks = (step * number for number in range(1, int(HEADROOM * extreme / size / step) + 1))
    return [Label(0, "0"), *(Label(tick * size, f"{tick:g}{suffix}") for tick in ticks)]


def _axis_unit(highest: float, unit: str) -> tuple[float, str]:
    if unit == "share":
        return 0.01, "%"
    if unit in ("ms", "bytes"):
        size, name = axis_unit(highest, unit)
        return size, f" {name}"
    return (1e6, "M") if highest >= 2e6 else (1e3, "k") if highest >= 1e4 else (1, "")
