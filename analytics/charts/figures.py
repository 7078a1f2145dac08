"""Plotly figures that a `Chart` cannot describe: the batch timeline and the recommendations."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from analytics.charts.clock import chart_clock_for, moment
from analytics.charts.colors import ACCENT, FORECAST_FILL, GREY, STATUS_COLOR
from analytics.charts.parts import (
    DATE_AXIS,
    LEGEND,
    Figure,
    Json,
    escape_for_plotly,
    layout,
)


def batch_timeline(ends: Sequence[Json], zone: str, by: str | None = None) -> Figure:
    """Build a timeline of a batch, with one row per job and one bar per run.

    Each bar runs from the run's start to its median finish, and on to its 90th percentile finish.
    Runs that have finished are drawn in another color.
    """
    # A job without listed runs gets one bar for its whole span.
    bars = [(_batch_row_name(job), run) for job in ends for run in job.get("runs") or [job]]
    clock = chart_clock_for((run[name] for _, run in bars for name in ("begins", "p90")), zone)
    traces = []
    for name, since, until, color, has_finished in (
        ("finished", "begins", "p50", GREY, True),
        ("median", "begins", "p50", ACCENT, False),
        ("90th percentile", "p50", "p90", FORECAST_FILL, False),
    ):
        drawn = [bar for bar in bars if (bar[1].get("stage") == "finished") is has_finished]
        if not drawn:
            continue
        names, runs = [row for row, _ in drawn], [run for _, run in drawn]
        traces.append(
            {
                "type": "bar",
                "orientation": "h",
                "name": name,
                "y": names,
                "base": [clock.position(run[since]) for run in runs],
                "x": [_span_ms(run[since], run[until]) for run in runs],
                # The outline keeps a short run visible on an axis of many hours.
                "marker": {"color": color, "line": {"color": color, "width": 2}},
                "text": [f"{clock.label(run[since])} to {clock.label(run[until])}" for run in runs],
                "textposition": "none",
                "hovertemplate": "%{y}<br>%{text}<extra></extra>",
            }
        )
    row_px = 24 if len(ends) <= 30 else 14  # 50 rows fit on a screen with the time axis
    frame: dict[str, Any] = layout(120 + row_px * len(ends)) | {
        "barmode": "overlay",
        "bargap": 0.35,
    }
    frame["legend"] = LEGEND | {"y": 0, "yanchor": "top"}
    # Below many rows, the axis would be off the screen.
    frame["xaxis"] |= DATE_AXIS | {"side": "top", "title": {"text": clock.title}}
    rows = {"categoryorder": "array", "categoryarray": [*map(_batch_row_name, ends)]}
    frame["yaxis"] |= {"autorange": "reversed", "type": "category", "dtick": 1, **rows}
    if by is not None:
        x, line = clock.position(by), {"color": STATUS_COLOR["failed"], "width": 1, "dash": "dash"}
        frame["shapes"] = [
            {"type": "line", "line": line, "x0": x, "x1": x, "yref": "paper", "y0": 0, "y1": 1}
        ]
    return {"data": traces, "layout": frame}


def _batch_row_name(job: Json) -> str:
    fires, drawn = job["fires"], len(job.get("runs", ()))
    count = f"{drawn} of {fires}" if 0 < drawn < fires else f"{fires}"
    runs = f", {count} runs" if fires > 1 else ""
    return escape_for_plotly(f"{job['job_name']} ({job['namespace']}{runs})")


def _span_ms(since: str, until: str) -> float:
    first, last = moment(since), moment(until)
    assert first is not None
    assert last is not None
    return (last - first).total_seconds() * 1000
