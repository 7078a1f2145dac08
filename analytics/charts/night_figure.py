"""Draws a night before and after a plan, as timelines above their load."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from datetime import datetime
from itertools import accumulate
from operator import itemgetter
from typing import Final

from analytics.charts.clock import chart_clock_for
from analytics.charts.colors import ACCENT, GREY, translucent
from analytics.charts.parts import Figure, Json, escape_for_plotly, layout

NAMED_ROWS_MAX: Final = 40
ROW_HEIGHT: Final = 16
LOAD_HEIGHT: Final = 110


def night_figure(before: Sequence[Json], after: Sequence[Json], unit: str, zone: str) -> Figure:
    """Build the figure from one machine's runs, with the present on the left."""
    ends = _shown_period(before, after)
    clock, traces = chart_clock_for(ends, zone), list[Figure]()
    shown = [run for run in (*after, *before) if run["end"] >= ends[0] and run["start"] <= ends[1]]
    present = {(run["job"], run["start"]) for run in before}
    rows = {job: row for row, job in enumerate(dict.fromkeys(run["job"] for run in shown))}
    for name, every, color, axis in (("Now", before, GREY, "x"), ("Planned", after, ACCENT, "x2")):
        runs, loads = [run for run in every if run["job"] in rows], _loads(every)
        colors = [GREY if (run["job"], run["start"]) in present else color for run in runs]
        bars = {
            "type": "bar",
            "orientation": "h",
            "xaxis": axis,
            "yaxis": "y2",
            "base": [clock.position(run["start"]) for run in runs],
            "x": [1000 * (_time(run, "end") - _time(run)).total_seconds() for run in runs],
            "y": [rows[run["job"]] for run in runs],
            "hovertext": [escape_for_plotly(run["job"]) for run in runs],
            "hoverinfo": "text",
            "marker": {"color": colors, "line": {"color": colors, "width": 0.5}},
        }
        load = {
            "type": "scatter",
            "mode": "lines",
            "name": name,
            "xaxis": axis,
            "x": [clock.position(at.isoformat()) for at in loads],
            "y": [round(load, 6) for load in loads.values()],
            "line": {"color": color, "shape": "hv"},
            "fill": "tozeroy",
            "fillcolor": translucent(color, 0.2),
        }
        traces += [bars, load]
    return {"data": traces, "layout": _layout([*rows], [*map(clock.position, ends)], unit)}


def _layout(jobs: Sequence[str], period: Sequence[object], unit: str) -> Figure:
    """Return two columns that share their rows of jobs, and their axis of the load below."""
    plot_height = LOAD_HEIGHT + ROW_HEIGHT * (min(len(jobs), NAMED_ROWS_MAX) + 1)
    frame = layout(plot_height + 60) | {"barmode": "overlay", "showlegend": False}
    frame["margin"]["t"] = 28
    times = frame["xaxis"] | {"type": "date", "range": period, "showgrid": True}
    frame["xaxis"] = times | {"domain": [0, 0.48], "tickformat": "%H:%M"}
    frame["xaxis2"] = frame["xaxis"] | {"domain": [0.52, 1], "matches": "x"}
    frame["yaxis"] |= {"domain": [0, LOAD_HEIGHT / plot_height], "title": {"text": unit}}
    frame["yaxis2"] = {
        "domain": [(LOAD_HEIGHT + ROW_HEIGHT) / plot_height, 1],
        "range": [len(jobs) - 0.5, -0.5],
        "tickvals": [*range(len(jobs))],
        "ticktext": [*map(escape_for_plotly, jobs)],
        "showticklabels": len(jobs) <= NAMED_ROWS_MAX,
        "automargin": True,
        "showgrid": False,
        "zeroline": False,
    }
    above = {"xref": "paper", "yref": "paper", "y": 1, "xanchor": "left", "yanchor": "bottom"}
    frame["annotations"] = [
        above | {"text": f"<b>{title}</b>", "x": left, "showarrow": False}
        for title, left in (("Now", 0), ("Planned", 0.52))
    ]
    return frame


def _time(run: Json, field: str = "start") -> datetime:
    return datetime.fromisoformat(run[field])


def _loads(runs: Sequence[Json]) -> dict[datetime, float]:
    """Return the load from each time on at which it changes."""
    steps: dict[datetime, float] = defaultdict(float)
    for run in runs:
        steps[_time(run)] += run["load"]
        steps[_time(run, "end")] -= run["load"]
    times = sorted(steps)
    return dict(zip(times, accumulate(steps[at] for at in times), strict=True))


def _shown_period(before: Sequence[Json], after: Sequence[Json]) -> tuple[str, str]:
    """Return the period that has each moved job's run nearest to the present peak."""
    loads = _loads(before)
    peak = max(loads, key=loads.__getitem__)
    pairs = zip(*(sorted(runs, key=itemgetter("job")) for runs in (before, after)), strict=True)
    nearest_last = sorted(pairs, key=lambda pair: -abs(_time(pair[0]) - peak))
    moved = {old["job"]: (old, new) for old, new in nearest_last if old != new}
    runs = [run for pair in moved.values() for run in pair] or before
    return min(run["start"] for run in runs), max(run["end"] for run in runs)
