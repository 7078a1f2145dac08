"""Pure functions that chart a job's failures by hour of the day."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import TYPE_CHECKING, Any
from zoneinfo import ZoneInfo

from analytics.charts.colors import GREY, STATUS_COLOR
from analytics.charts.parts import Figure, category_figure
from app.console.widgets.format import percent

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def count_by_hour(runs: Iterable[Mapping[str, Any]], zone: str) -> list[types.HourFailures]:
    """Count the runs and failures in each hour of the day that has runs."""
    failed = defaultdict(list)
    for run in runs:
        hour = datetime.fromisoformat(run["scheduled_time"]).astimezone(ZoneInfo(zone)).hour
        failed[hour].append(run["failed"])
    return [
        {"hour": hour, "runs": len(own), "failed": sum(own)} for hour, own in sorted(failed.items())
    ]


def failures_figure(rates: Mapping[int, float]) -> Figure:
    """Build a chart with one bar per hour, and the worst hour in red."""
    worst = max(rates.values())
    bars = {
        "type": "bar",
        "x": [f"{hour:02}:00" for hour in rates],
        "y": list(rates.values()),
        "marker": {
            "color": [STATUS_COLOR["failed"] if rate == worst else GREY for rate in rates.values()]
        },
        "hovertemplate": "%{y:.1%} failed<extra></extra>",
    }
    figure = category_figure([bars], height=340)
    figure["layout"]["xaxis"] |= {"nticks": 6}
    figure["layout"]["yaxis"] |= {
        "tickformat": ".0%",
        "title": {"text": "failure rate"},
        "range": [0, max(0.1, worst) * 1.1],
    }
    return figure


def describe_failures(rates: Mapping[int, float], zone: str) -> str:
    """Describe the chart of failures by hour, for screen readers."""
    worst = max(rates, key=lambda hour: rates[hour])
    return (
        f"Failure rate by hour of the day in {zone}: highest at {worst:02}:00, "
        f"with {percent(rates[worst])}"
    )
