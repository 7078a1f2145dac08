"""Pure functions that chart and describe the evidence for a recommendation."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from analytics.charts.colors import ACCENT, GREY, STATUS_COLOR
from analytics.charts.parts import Figure, category_figure, count_axis
from analytics.charts.units import milliseconds
from app.console.widgets.format import percent
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

HEIGHT_PX: Final = 230
_TITLE: Final = {
    "xref": "paper",
    "yref": "paper",
    "y": 1,
    "xanchor": "center",
    "yanchor": "bottom",
    "showarrow": False,
}


def groups_figure(evidence: types.RecommendationEvidence) -> Figure:
    """Chart the median duration and the failure rate of the affected runs beside the others."""
    groups = evidence["affected"], evidence["others"]
    bars = {
        "type": "bar",
        "x": [
            f"{name}<br>{counted(group['runs'], 'run')}"
            for name, group in zip(("affected", "others"), groups, strict=True)
        ],
        "marker": {"color": [STATUS_COLOR["failed"], GREY]},
        "textposition": "outside",
        "cliponaxis": False,
        "hoverinfo": "skip",
        "width": 0.5,
    }
    medians = [group["median_ms"] for group in groups]
    rates = [group["failed"] / group["runs"] for group in groups]
    figure = category_figure(
        [
            bars | {"y": medians, "text": list(map(milliseconds, medians))},
            bars | {"y": rates, "text": list(map(percent, rates)), "xaxis": "x2", "yaxis": "y2"},
        ],
        height=HEIGHT_PX,
    )
    frame = figure["layout"]
    frame["showlegend"] = False
    frame["margin"]["t"] = 26
    frame["xaxis2"] = frame["xaxis"] | {"domain": [0.55, 1], "anchor": "y2"}
    frame["xaxis"] |= {"domain": [0, 0.45]}
    frame["yaxis"] = {"visible": False, "range": [0, 1.2 * max(median or 1 for median in medians)]}
    frame["yaxis2"] = {"visible": False, "range": [0, 1.2 * max(0.1, *rates)], "anchor": "x2"}
    frame["annotations"] = [
        _TITLE | {"x": 0.225, "text": "Median duration"},
        _TITLE | {"x": 0.775, "text": "Failure rate"},
    ]
    return figure


def describe_groups(evidence: types.RecommendationEvidence) -> str:
    """Describe the chart of affected and other runs, for screen readers."""
    return "; ".join(
        f"{counted(group['runs'], 'run')} {name}: {group['failed']:,} failed, median duration "
        f"{milliseconds(group['median_ms'])}"
        for name, group in (
            (evidence["condition"], evidence["affected"]),
            ("otherwise", evidence["others"]),
        )
    )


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
