"""Pure functions that chart and describe the evidence for a recommendation."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from analytics.charts.colors import ACCENT, GREY, STATUS_COLOR
from analytics.charts.parts import Figure, category_figure, count_axis
from analytics.charts.units import milliseconds, unit_of
from app.console.widgets.format import percent

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

HEIGHT_PX: Final = 230
_TITLE: Final = {"xref": "paper", "yref": "paper", "x": 0, "yanchor": "bottom", "showarrow": False}


def hours_figure(change: types.RecommendedSchedule) -> Figure:
    """Chart run time and failure rate by hour: removed hours in red, added hours in green."""
    slots = change["hours"]
    colors = dict.fromkeys(change["removed_hours"], STATUS_COLOR["failed"])
    colors |= dict.fromkeys(change["added_hours"], STATUS_COLOR["success"])
    size, unit = unit_of(max(map(_turnaround_ms, slots)))
    bars = {
        "type": "bar",
        "x": [slot["hour"] for slot in slots],
        "marker": {"color": [colors.get(slot["hour"], GREY) for slot in slots]},
        "hovertext": [_describe_hour(slot) for slot in slots],
        "hoverinfo": "text",
        "width": 0.7,
    }
    failing = [1 - slot["success_rate"] for slot in slots]
    figure = category_figure(
        [
            bars | {"y": [_turnaround_ms(slot) / size for slot in slots], "yaxis": "y2"},
            bars | {"y": failing},
        ],
        height=HEIGHT_PX,
    )
    frame = figure["layout"]
    frame |= {"showlegend": False, "hovermode": "closest"}
    frame["margin"]["t"] = 22
    frame["xaxis"] |= {
        "type": "linear",
        "range": [-0.6, 23.6],
        "tickvals": list(range(0, 24, 4)),
        "ticktext": [f"{hour:02}:00" for hour in range(0, 24, 4)],
    }
    frame["yaxis2"] = frame["yaxis"] | {"domain": [0.6, 1], "ticksuffix": f" {unit}", "nticks": 3}
    frame["yaxis"] |= {"domain": [0, 0.4], "tickformat": ".0%", "nticks": 3}
    frame["yaxis"]["range"] = [0, max(0.05, *failing) * 1.05]
    frame["annotations"] = [
        _TITLE | {"y": 1, "text": f"Time to finish, by hour ({change['timezone']})"},
        _TITLE | {"y": 0.4, "text": "Failure rate"},
    ]
    if not any(slot["failures"] for slot in slots):  # leave out the empty lower chart
        figure["data"] = [figure["data"][0] | {"yaxis": "y"}]
        frame["yaxis"] = frame.pop("yaxis2") | {"domain": [0, 1], "nticks": 5}
        frame["annotations"].pop()
    return figure


def describe_hours(change: types.RecommendedSchedule) -> str:
    """Describe the chart of hours, for screen readers."""
    changed = [*change["removed_hours"], *change["added_hours"]]
    hours = "; ".join(_describe_hour(slot) for slot in change["hours"] if slot["hour"] in changed)
    return f"Time to finish and failure rate by hour of the day in {change['timezone']}. {hours}"


def _describe_hour(slot: types.TimeSlot) -> str:
    took, failing = milliseconds(_turnaround_ms(slot)), percent(1 - slot["success_rate"])
    return f"{slot['hour']:02}:00: {took}, {failing} failed, {slot['runs']:,} runs"


def _turnaround_ms(slot: types.TimeSlot) -> float:
    return (slot["lateness_ms"] or 0.0) + (slot["duration_ms"] or 0.0)


def attempts_figure(change: types.RecommendedRetries) -> Figure:
    """Chart how many runs failed at their first attempt, and the results of each retry."""
    retries = change["attempts"]
    first = {"attempt": retries[0]["attempt"] - 1, "tried": retries[0]["tried"], "cured": 0}
    attempts = [first, *retries]
    names = [f"Attempt {row['attempt']}" for row in attempts]
    series = (
        ("succeeded", "success", [row["cured"] for row in attempts]),
        ("failed", "failed", [row["tried"] - row["cured"] for row in attempts]),
    )
    bars = [
        {"type": "bar", "name": name, "x": names, "y": runs, "width": 0.4}
        | {"text": [f"{count:,}" if count else "" for count in runs], "textposition": "inside"}
        | {"insidetextfont": {"color": "#0B0E14", "size": 13}}
        | {"marker": {"color": STATUS_COLOR[status]}}
        for name, status, runs in series
    ]
    figure = category_figure(bars, height=HEIGHT_PX)
    figure["layout"]["barmode"] = "stack"
    figure["layout"]["yaxis"] |= count_axis(attempts[0]["tried"]) | {
        "title": {"text": "retried runs"}
    }
    return figure


def describe_attempts(change: types.RecommendedRetries) -> str:
    """Describe the chart of retries, for screen readers."""
    return "Results of retries: " + "; ".join(
        f"attempt {row['attempt']} succeeded for {row['cured']:,} of {row['tried']:,} runs"
        for row in change["attempts"]
    )


def peak_figure(plan: types.BalancePlan) -> Figure:
    """Chart the starts in the hour from just before the busiest minute, now and after the moves."""
    before = plan["before"]["per_minute"]
    first = max(0, before.index(max(before)) - 5)
    minutes = range(first, min(len(before), first + 60))
    bars = [
        {
            "type": "bar",
            "name": name,
            "x": [f"{minute // 60:02}:{minute % 60:02}" for minute in minutes],
            "y": [peak["per_minute"][minute] for minute in minutes],
            "marker": {"color": color},
        }
        for name, peak, color in (
            ("current", plan["before"], STATUS_COLOR["failed"]),
            ("recommended", plan["after"], ACCENT),
        )
    ]
    figure = category_figure(bars, height=HEIGHT_PX)
    figure["layout"]["barmode"] = "overlay"
    figure["layout"]["xaxis"] |= {"tick0": 5, "dtick": 15, "title": {"text": "UTC"}}
    figure["layout"]["yaxis"] |= count_axis(max(before)) | {"title": {"text": "starts"}}
    return figure
