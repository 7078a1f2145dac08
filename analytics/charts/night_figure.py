"""Draws a night before and after a plan, as timelines above their load."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from datetime import datetime
from itertools import accumulate
from operator import itemgetter

from analytics.charts.clock import chart_clock_for
from analytics.charts.colors import ACCENT, GREY, translucent
from analytics.charts.parts import Figure, Json, escape_for_plotly, layout


def night_figure(before: Sequence[Json], after: Sequence[Json], unit: str, zone: str) -> Figure:
    """Build the figure from one machine's runs."""
    ends = _shown_period(before, after)
    clock, traces = chart_clock_for(ends, zone), list[Figure]()
    shown = [run for run in (*after, *before) if run["end"] >= ends[0] and run["start"] <= ends[1]]
    present = {(run["job"], run["start"]) for run in before}
    rows = {job: row for row, job in enumerate(dict.fromkeys(run["job"] for run in shown))}
    for name, every, color, axis in (("now", before, GREY, "y3"), ("planned", after, ACCENT, "y2")):
        runs, loads = [run for run in every if run["job"] in rows], _loads(every)
        colors = [GREY if (run["job"], run["start"]) in present else color for run in runs]
        bars = {
            "type": "bar",
            "orientation": "h",
            "yaxis": axis,
            "base": [clock.position(run["start"]) for run in runs],
            "x": [1000 * (_time(run, "end") - _time(run)).total_seconds() for run in runs],
            "y": [rows[run["job"]] for run in runs],
            "hovertext": [escape_for_plotly(run["job"]) for run in runs],
            "hoverinfo": "text",
            "marker": {"color": colors, "line": {"color": colors, "width": 0.5}},
            "showlegend": False,
        }
        load = {
            "type": "scatter",
            "mode": "lines",
            "name": name,
            "x": [clock.position(at.isoformat()) for at in loads],
            "y": [round(load, 6) for load in loads.values()],
            "line": {"color": color, "shape": "hv"},
            "fill": "tozeroy",
            "fillcolor": translucent(color, 0.2),
        }
        traces += [bars, load]
    frame = layout(540) | {"barmode": "overlay"}
    lanes = {"showticklabels": False, "showgrid": False, "zeroline": False, "autorange": "reversed"}
    frame["xaxis"] |= {"type": "date", "range": [*map(clock.position, ends)], "showgrid": True}
    frame["yaxis"] |= {"domain": [0, 0.26], "title": {"text": unit}}
    frame["yaxis2"] = lanes | {"domain": [0.3, 0.63], "title": {"text": "Planned"}}
    frame["yaxis3"] = lanes | {"domain": [0.67, 1], "title": {"text": "Now"}}
    return {"data": traces, "layout": frame}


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
