"""A trend as a small chart and a tile, and its change in words. Several pages show them."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import format_cell, format_number
from app.client.errors import ApiError
from app.client.timeouts import REPORT_TIMEOUT_S
from app.console.panel import Element, parts
from app.console.panel.small_chart import Label, Point, SmallChart, small_chart
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import plain, signed_percent
from app.sdk.chronos_client.course import data_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

COSTS: Final = ("duration", "cpu", "memory", "failure_rate")
"""The measures for which a fall is good news. A metric's good news is no anomaly."""
SAME_SHARE: Final = 0.05
"""A smaller difference between the medians does not show what the anomaly is about."""


def read_anomaly_trends(console: Console, ids: Sequence[str]) -> dict[str, types.Trend]:
    """Return the trends of anomalies by their IDs."""
    if not ids:
        return {}
    body = {"ids": [*ids], "zone": console.zone}
    try:
        response = console.client.send(
            "POST", "/api/v1/explore/anomalies", document=body, timeout=REPORT_TIMEOUT_S
        )
    except ApiError as error:  # the page's list is of use without its charts
        st.caption(f"The small charts are missing: {plain(error.message)}.")
        return {}
    return {trend["anomaly_id"]: trend for trend in data_of(response)["trends"]}


def job_name(job: str) -> str:
    """Return a job's name without its namespace."""
    return job.partition("/")[2] or job


def amount(value: float, unit: str) -> str:
    """Format a trend's value with about three digits.

    >>> amount(124_312.5, "exact"), amount(0.345, "share"), amount(186_000, "ms")
    ('124,312', '34.5%', '3.1 min')
    """
    if unit == "share":
        return f"{format_number(100 * value)}%"
    return format_number(value) if unit in ("exact", "count") else format_cell(value, unit)


def relative_change(trend: types.Trend) -> float | None:
    """Return the change as a share of the earlier level, unless that would say nothing."""
    before = trend["before"]
    change = (trend["value"] - before) / abs(before) if before else 0
    return change if abs(change) >= SAME_SHARE else None


def is_good_news(trend: types.Trend) -> bool:
    """Return whether a trend's anomaly is an improvement."""
    return trend["measure"] in COSTS and (relative_change(trend) or 0) < 0


def time_label(trend: types.Trend, time: str) -> str:
    """Return a time of a trend: its hour if the trend is short, and otherwise its day."""
    first, last = (datetime.fromisoformat(trend["times"][end]) for end in (0, -1))
    is_short = timedelta(0) < last - first < timedelta(days=2)
    return datetime.fromisoformat(time).strftime("%H:%M" if is_short else "%-d %b")


def change_period(trend: types.Trend) -> str:
    """Say when a trend's anomaly began, and when it ended if it is over."""
    if trend["since"] is None:
        return ""
    since = time_label(trend, trend["since"])
    if trend["until"] is None:
        # The chart may begin after the anomaly did.
        return f"since {since}" if trend["before"] is not None else "all this time"
    until = time_label(trend, trend["until"])
    return f"({since})" if since == until else f"({since} to {until})"


def change_note(trend: types.Trend) -> str:
    """Describe a trend's anomaly in a few words, which follow its value."""
    change, period = relative_change(trend), change_period(trend)
    if change is None or trend["before"] is None:
        return period and f"unusual {period}"
    if trend["unit"] in ("ms", "bytes"):
        return f"{signed_percent(change)} {period}"
    return f"{period}, was {amount(trend['before'], trend['unit'])}"


def trend_chart(trend: types.Trend, height: int, *, has_axis: bool = False) -> Element:
    """Return a trend's small chart, in which its anomaly has a color."""
    return small_chart(trend_line(trend, height, has_axis=has_axis))


def trend_line(trend: types.Trend, height: int, *, has_axis: bool) -> SmallChart:
    """Return the data of a trend's chart."""
    times, usual = trend["times"], trend["usual"]
    ticks = dict.fromkeys((times[0], times[len(times) // 2], times[-1]))
    value = amount(trend["value"], trend["unit"])
    return SmallChart(
        points=[*map(Point, map(_position, times), trend["values"], strict=True)],
        description=f"{trend['title']} of {trend['job']}: {value} {change_note(trend)}".strip(),
        height=height,
        tone=_tone(trend),
        usual=(usual[0], usual[1]) if usual else None,
        changed_at=_position(trend["since"]) if trend["since"] else None,
        ended_at=_position(trend["until"]) if trend["until"] else None,
        x_labels=[Label(_position(at), time_label(trend, at)) for at in ticks if has_axis],
    )


def trend_tile(trend: types.Trend, target: Link, caption: str, chart: Element) -> Element:
    """Return a tile with a trend's job, value and change."""
    note = parts.toned(change_note(trend), _tone(trend))
    value = amount(trend["value"], trend["unit"])
    return parts.tile(job_name(trend["job"]), caption, value, note, chart, target)


def _tone(trend: types.Trend) -> parts.Tone:
    if not trend["anomaly_id"]:
        return ""
    return "good" if is_good_news(trend) else "warn"


def _position(time: str) -> float:
    return datetime.fromisoformat(time).replace(tzinfo=UTC).timestamp()
