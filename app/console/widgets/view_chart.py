"""Shows a view of runs on any page, and writes it as the URL of the Explore page."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import msgspec
import orjson
import streamlit as st

from analytics.charts.clock import chart_clock_for
from analytics.charts.plot import ANNOTATIONS, DOTS, plot
from analytics.charts.selecting import (
    Selection,
    box_selection,
    cell_selection,
    dot_selection,
    outline,
)
from analytics.reports.document import Chart
from app.client.timeouts import REPORT_TIMEOUT_S
from app.console.chart import plotly_figure
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.format import plain
from app.console.widgets.run_filter import links_row, open_in_sql
from app.console.widgets.time_range import TimeRange
from app.sdk.chronos_client.course import data_of
from engine.core.english import counted
from engine.model.run_view import RunView

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PREFIX: Final = "view_"
"""The URL has each field of a view under its name with this prefix."""
SELECTED: Final = "selected"
ZONE: Final = "view_zone"
LEGEND_HEIGHT_MIN: Final = 240
_ANNOTATION_PAGES: Final = {
    "anomaly": ("anomalies", "finding"),
    "incident": ("notifications", "incident"),
    "edit": ("job", "id"),
}


class PeriodView(NamedTuple):
    """A view of runs with its period, whose zone is that of the chart."""

    view: RunView
    period: TimeRange

    def request(self, console: Console, route: str, **fields: Any) -> Any:
        """Send the view to a route below `/api/v1/explore`, which may take as long as a report."""
        body = {
            "view": self.view.model_dump(exclude_defaults=True),
            "since": self.period.since,
            "until": self.period.until,
            "zone": self.period.zone,
        }
        path = f"/api/v1/explore/{route}"
        return data_of(
            console.client.send("POST", path, document=body | fields, timeout=REPORT_TIMEOUT_S)
        )

    def params(self, console: Console, selection: Selection | None = None) -> dict[str, str]:
        """Return the URL parameters that open the view in Explore."""
        fields = self.view.model_dump(exclude_defaults=True)
        fields |= {"jobs": join_jobs(self.view.jobs), "previous": "true" * self.view.previous}
        fields |= {"kind": self.view.kind, "top": str(self.view.top or "")}
        if self.view.namespace == console.namespace:
            fields["namespace"] = ""
        params = {PREFIX + name: value for name, value in fields.items() if value}
        if selection or self.period.zone != console.zone:  # a selection has local times
            params[ZONE] = self.period.zone
        if selection:
            params[SELECTED] = orjson.dumps(selection).decode()
        return params | self.period.params


def join_jobs(jobs: Sequence[str]) -> str:
    """Write jobs as one URL parameter. The name of an imported job can contain a comma."""
    return ",".join(job.replace("%", "%25").replace(",", "%2C") for job in jobs)


class Gesture(NamedTuple):
    """The user's latest selection in a chart: a shorter period, or some of its runs."""

    spec: PeriodView
    selection: Selection | None = None


def view_chart(
    console: Console,
    spec: PeriodView,
    *,
    key: str,
    height: int = 260,
) -> None:
    """Show a view outside Explore. Dragging over it or clicking it continues there."""
    drawn: types.RunChart = spec.request(console, "chart")
    if gesture := show_chart(console, spec, drawn, key=key, height=height):
        console.go("explore", **gesture.spec.params(console, gesture.selection))
    with links_row():
        console.link("Explore", "explore", **spec.params(console))
        open_in_sql(console, drawn["sql"])


def show_chart(
    console: Console,
    spec: PeriodView,
    drawn: types.RunChart,
    *,
    key: str,
    height: int,
    zooms: bool = True,
    selection: Selection | None = None,
) -> Gesture | None:
    """Show a view's chart, and return the user's gesture. A click on a run or event opens it."""
    chart = msgspec.convert(drawn["chart"], Chart)
    scope = f"{counted(drawn['runs'], 'run')} · times in {spec.period.zone}"
    st.markdown(f"**{plain(chart.title)}** &nbsp; :gray[{plain(scope)}]")
    if note := f"{drawn['notice']} {chart.note if chart.labels else ''}".strip():
        st.caption(plain(note))
    if not chart.labels:
        st.caption("No run in this period has this measure.")
        return None
    zooms &= chart.axis == "time"
    figure = plot(chart, height)
    figure["layout"]["showlegend"] &= height >= LEGEND_HEIGHT_MIN or bool(spec.view.by)
    is_area = chart.shape == "heatmap" or (bool(chart.dots) and not zooms)
    if is_area:
        figure["layout"]["selectdirection"] = "d"
    if selection:
        figure["layout"]["shapes"] = [
            *figure["layout"].get("shapes", ()),
            outline(chart, selection),
        ]
    # An event refers to the chart that the user saw, which may differ from this one.
    shown = st.session_state.get(f"_{key}_shown", chart)
    st.session_state[f"_{key}_shown"] = chart
    alt = descriptions.report_chart(chart)
    event = plotly_figure(figure, key=key, alt=alt, reports=["point", "box"])
    box = event.get("box")
    if box and zooms:
        zone = chart_clock_for((drawn["since"], drawn["until"]), spec.period.zone).display_zone
        start, end = sorted(
            datetime.fromisoformat(x).replace(tzinfo=zone).astimezone(UTC) for x in box["x"]
        )
        return Gesture(spec._replace(period=TimeRange(start, end, zone=spec.period.zone)))
    if box:
        return Gesture(spec, box_selection(shown, box))
    if clicked := event.get("point", {}).get("customdata"):
        return Gesture(spec, _clicked(console, spec, shown, *clicked))
    return None


def _clicked(
    console: Console, spec: PeriodView, chart: Chart, layer: str, index: int, position: int
) -> Selection | None:
    if layer == ANNOTATIONS:
        page, parameter = _ANNOTATION_PAGES[chart.annotations[index].kind]
        console.go(page, **{parameter: chart.annotations[index].id})
        return None
    if layer == DOTS:
        selection = dot_selection(chart, index, position)
        if len(runs := spec.request(console, "selection", selection=selection)["runs"]) == 1:
            console.go("execution", id=runs[0]["id"])
        return selection
    if [*chart.series][index] in chart.faint:
        return None
    is_group = spec.view.by or chart.shape == "heatmap"
    return cell_selection(chart, [index] if is_group else [], [position])
