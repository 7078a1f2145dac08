"""Draws a night before and after a plan, as timelines above their load."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from datetime import datetime
from itertools import accumulate

from analytics.charts.clock import chart_clock_for
from analytics.charts.colors import ACCENT, GREY, translucent
from analytics.charts.parts import Figure, Json, escape_for_plotly, layout


def night_figure(before: Sequence[Json], after: Sequence[Json], unit: str, zone: str) -> Figure:
    """Build the figure from one machine's runs."""
    pairs = zip(
        *(sorted(runs, key=lambda run: run["job"]) for runs in (before, after)), strict=True
    )
    changed = [run for old, new in pairs if old != new for run in (old, new)] or before
    ends = min(run["start"] for run in changed), max(run["end"] for run in changed)
    clock, traces = chart_clock_for(ends, zone), list[Figure]()
    rows = {job: row for row, job in enumerate(dict.fromkeys(run["job"] for run in after))}
    for name, runs, color, axis in (("now", before, GREY, "y3"), ("planned", after, ACCENT, "y2")):
        steps: dict[datetime, float] = defaultdict(float)
        spans = [[datetime.fromisoformat(run[end]) for end in ("start", "end")] for run in runs]
        for run, (start, end) in zip(runs, spans, strict=True):
            steps[start] += run["load"]
            steps[end] -= run["load"]
        bars = {
            "type": "bar",
            "orientation": "h",
            "yaxis": axis,
            "base": [clock.position(run["start"]) for run in runs],
            "x": [1000 * (end - start).total_seconds() for start, end in spans],
            "y": [rows[run["job"]] for run in runs],
            "hovertext": [escape_for_plotly(run["job"]) for run in runs],
            "hoverinfo": "text",
            "marker": {"color": color, "line": {"color": color, "width": 0.5}},
            "showlegend": False,
        }
        load = {
            "type": "scatter",
            "mode": "lines",
            "name": name,
            "x": [clock.position(at.isoformat()) for at in sorted(steps)],
            "y": [round(total, 6) for total in accumulate(steps[at] for at in sorted(steps))],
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
