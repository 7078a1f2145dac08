"""Translates a click or a dragged box in a chart into the selection that the API takes."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence
from datetime import datetime, timedelta
from math import inf, nextafter
from typing import Any

from analytics.charts.aggregation import HOURS
from analytics.charts.colors import ACCENT, translucent
from analytics.charts.parts import Figure, Json
from analytics.charts.plot import is_horizontal, scales
from analytics.charts.spec import OTHERS
from analytics.reports.document import Chart

Selection = dict[str, Any]


def dot_selection(chart: Chart, layer: int, index: int) -> Selection:
    """Return the selection of the run that a dot shows."""
    x, y = chart.dots[layer].x[index], chart.dots[layer].y[index]
    return {"value": [y, y]} | (
        {"time": [x, x]} if chart.axis == "time" else {"against": [float(x)] * 2}
    )


def cell_selection(chart: Chart, rows: Sequence[int], columns: Sequence[int]) -> Selection:
    """Return the selection of some series at adjacent labels. No `rows` means all series."""
    first, last = min(columns), max(columns)
    labels, names = [*chart.labels[first : last + 1]], [*chart.series]
    selection = _groups([names[row] for row in rows], names) if rows else {}
    if chart.shape == "heatmap":
        return selection | {"hours" if chart.labels == HOURS else "weeks": labels}
    if chart.edges:
        return selection | {"value": [chart.edges[first], nextafter(chart.edges[last + 1], -inf)]}
    if chart.joins_runs:
        return selection | {"time": [labels[0], labels[-1]]}
    if chart.step_s:
        end = datetime.fromisoformat(labels[-1]) + timedelta(seconds=chart.step_s, microseconds=-1)
        return selection | {"time": [labels[0], end.isoformat()]}
    return _groups(labels, chart.labels) if chart.axis == "category" else {}


def box_selection(chart: Chart, box: Json) -> Selection:
    """Return the selection of a box, whose `x` and `y` are ranges in the figure's coordinates."""
    x, y = sorted(box["x"]), sorted(box["y"])
    if is_horizontal(chart):
        return cell_selection(chart, (), _covered(y, len(chart.labels)))
    if chart.axis == "category":
        rows = _covered(y, len(chart.series)) if chart.shape == "heatmap" else ()
        return cell_selection(chart, rows, _covered(x, len(chart.labels)))
    x_size, y_size = scales(chart)
    selection: Selection = (
        {"time": x} if chart.axis == "time" else {"against": [end * x_size for end in x]}
    )
    if chart.dots and box.get("yref", "y") == "y":
        selection["value"] = [end * y_size for end in y]
    return selection


def outline(chart: Chart, selection: Selection) -> Figure:
    """Return a Plotly shape that marks a selection in its chart."""
    x_size, y_size = scales(chart)

    def span(names: Sequence[str], chosen: Sequence[str] | None) -> list[float]:
        left_out = selection.get("except_groups", ())
        indexes = [
            i for i, name in enumerate(names) if name in (chosen or names) and name not in left_out
        ]
        return [indexes[0] - 0.5, indexes[-1] + 0.5] if indexes else []

    x = selection.get("time") or [end / x_size for end in selection.get("against", ())]
    y = [end / y_size for end in selection.get("value", ())] if chart.dots else []
    if chart.shape == "heatmap":
        x = span(chart.labels, selection.get("hours") or selection.get("weeks"))
        y = span([*chart.series], selection.get("groups"))
    elif chart.edges and (ends := selection.get("value")):
        # A histogram's axis counts bins, so the selected values become the bins that hold them.
        x = [bisect_right(chart.edges, ends[0]) - 1.5, bisect_right(chart.edges, ends[1]) - 0.5]
    elif is_horizontal(chart):
        y = span(chart.labels, selection.get("groups"))
    elif chart.axis == "category":
        x = span(chart.labels, selection.get("groups"))
    shape: Figure = {
        "type": "rect",
        "fillcolor": translucent(ACCENT, 0.08),
        "line": {"color": ACCENT, "width": 1.5, "dash": "dash"},
    }
    # On an axis without a selection, the shape spans the whole plot.
    for axis, (start, end) in (("x", x or (0, 1)), ("y", y or (0, 1))):
        shape |= {f"{axis}0": start, f"{axis}1": end}
    return shape | {"xref": "x" if x else "paper", "yref": "y" if y else "paper"}


def _covered(ends: Sequence[float], count: int) -> range:
    first, last = (min(max(round(end), 0), count - 1) for end in ends)
    return range(first, last + 1)


def _groups(chosen: list[str], shown: Sequence[str]) -> Selection:
    if OTHERS in chosen:
        return {"except_groups": [name for name in shown if name not in chosen]}
    return {"groups": chosen}
