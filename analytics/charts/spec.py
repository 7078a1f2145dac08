"""The specification of a chart, and the function that arranges a chart's values by it.

A view of runs and the options of a user's query both compile to a `ChartSpec`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from typing import Any, Final, Literal, NamedTuple

from msgspec.structs import replace

from analytics.charts.colors import GREY, series_colors
from analytics.reports.document import Chart, Column, Shape, Unit
from analytics.reports.query import INFINITE_YEARS

OTHERS: Final = "(others)"
PREVIOUS: Final = "previous period"

Rows = Sequence[Sequence[Any]]
Method = Literal["period", "labels", "groups", "intervals", "extremes", "histogram", "fit"]


class ChartSpec(NamedTuple):
    """How to draw the points of a query.

    Attributes:
        frame: the chart without its values. Its labels are shown even if they have no points.
        method: how the points become values. `Aggregator` has a method for each.
        x: the SQL for a point's position, and `x_column` its name and the unit of its bins.
        heights: the names and titles of the series of a chart without groups.
        by, panels: the names of the groupings into series and into panels, or "".
        top: how many groups are shown before the rest are combined. With 0, all are.
        groups: the order of the groups. By default, it is that of their first values.
        order: the SQL for the order of the values.
        color: that of a heatmap, or of a chart without groups. By default, each series has its own.
        has_dots: whether the period's single runs are drawn too.
        has_auto_scale: whether a wide range of values makes the axis logarithmic.
        is_result: whether the points are the rows of a user's query. Their histogram has a note,
            has zeros in its empty bins, and is scaled by the median, as they can be negative.
    """

    frame: Chart
    method: Method
    heights: Sequence[Column]
    statistic: str
    x: str = ""
    x_column: Column = Column("", "")
    by: str = ""
    panels: str = ""
    top: int = 0
    groups: Sequence[str] = ()
    order: str = "ALL"
    color: str = ""
    has_dots: bool = False
    has_auto_scale: bool = False
    is_result: bool = False

    @property
    def is_grouped(self) -> bool:
        """Whether each group is a series. Otherwise, groups can still be bars or dots."""
        return bool(self.by) and self.method not in ("groups", "fit")

    def palette(self, names: Iterable[str] = ()) -> dict[str, str]:
        """Return the colors of the groups, and of further names."""
        return series_colors([*self.groups, *names]) | ({OTHERS: GREY} if self.top else {})


def empty_chart(shape: Shape, unit: Unit, **fields: Any) -> Chart:
    """Return the frame of a specification."""
    chart = Chart(title="", shape=shape, unit=unit, labels=(), series={}, tones=())
    return replace(chart, **fields)


def arrange(spec: ChartSpec, values: Rows) -> Iterator[Chart]:
    """Yield a chart for each panel, from rows `(x, group, is_previous, height)`.

    With panels or several heights, each row ends with its panel and the index of its height.
    """
    frame, is_grouped = spec.frame, spec.is_grouped
    keys: dict[str, str] = {}  # the group or the column of each series, which decides its color
    previous: set[str] = set()
    panels: dict[str, list[tuple[Any, str, float]]] = {} if spec.panels else {"": []}
    for x, group, is_previous, height, *part in values:
        panel, index = part or (None, 0)
        name = _label(group) if is_grouped else spec.heights[index].title
        key = name if is_grouped else spec.heights[index].name
        if is_previous:
            name = f"{name}, {PREVIOUS}" if is_grouped else PREVIOUS
            previous.add(name)
        keys[name] = key
        is_infinite = frame.axis == "time" and str(x).startswith(INFINITE_YEARS)
        if x is not None and height is not None and not is_infinite:
            suffix = spec.panels and f", {spec.panels} {_label(panel)}"
            panels.setdefault(suffix, []).append((x, name, height))
    palette = spec.palette(keys.values())
    colors = {name: palette[key] for name, key in keys.items()}
    if spec.color and (frame.shape == "heatmap" or not is_grouped):
        colors = {name: GREY if name in previous else spec.color for name in keys}
    ranked = sorted(keys, key=lambda name: (name in previous, [*palette].index(keys[name])))
    for suffix, points in panels.items():
        slots = _pivot(spec, points)
        names = ranked if spec.groups else [*dict.fromkeys(name for _, name, _ in points)]
        faint = tuple(name for name in names if name in previous)
        # Over bars, the previous period is a line, which must not bridge empty intervals.
        filled = names[:1] if spec.is_result and frame.edges else faint * (frame.shape == "bars")
        zeros = dict.fromkeys(filled, 0.0)
        yield replace(
            frame,
            title=frame.title + suffix,
            labels=tuple(label for label, _ in slots),
            series={n: tuple(slot.get(n, zeros.get(n)) for slot in slots.values()) for n in names},
            colors=tuple(colors[name] for name in names),
            faint=faint,
        )


def _pivot(
    spec: ChartSpec, points: list[tuple[Any, str, float]]
) -> dict[tuple[str, int], dict[str, float]]:
    """Sort (x, series, height) points in place, and return the heights at each label.

    Points of one series with the same x are added up if stacked. Otherwise the label is repeated.
    """
    frame, zero = spec.frame, 0.0 if spec.is_result else 0  # counts of runs stay integers
    if frame.axis != "category" and not frame.labels:
        position = datetime.fromisoformat if frame.axis == "time" else float
        points.sort(key=lambda point: position(point[0]))
    slots: dict[tuple[str, int], dict[str, float]] = {(label, 0): {} for label in frame.labels}
    seen: Counter[tuple[str, str]] = Counter()
    for x, name, height in points:
        label = _label(x)
        repeat = 0 if frame.shape in ("bars", "area") else seen[label, name]
        slot = slots.setdefault((label, repeat), {})
        slot[name] = slot.get(name, zero) + height
        seen[label, name] += 1
    return slots


def _label(value: Any) -> str:
    return "NULL" if value is None else str(value)
