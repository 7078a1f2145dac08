"""Console page that charts any measure of runs, and compares selected runs with the others."""

from __future__ import annotations

from datetime import datetime
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import orjson
import streamlit as st

from analytics.charts.selecting import Selection
from analytics.charts.view_sql import title_of
from app.client.errors import ApiError
from app.console.page import Page
from app.console.panel import panel, parts
from app.console.session import Console, show_error
from app.console.table import Link
from app.console.widgets.layout import header, more_menu
from app.console.widgets.pin import pin_button
from app.console.widgets.time_range import time_range_control
from app.console.widgets.view_chart import SELECTED, ZONE, PeriodView, show_chart
from engine.core.errors import InvalidDocument
from engine.model.run_view import RunView
from engine.timing.zones import find_zone
from pages.explore.controls import SMALL_CHARTS, chosen_kind, show_params, view_controls
from pages.explore.job_trends import show_job_trends
from pages.explore.selected_runs import selected_runs

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Explore",
    ":material/query_stats:",
    -1,
    "Explore",
    keywords="charts heatmap calendar statistics",
)
ZOOM, COMPARE = "Drag to zoom", "Drag to compare"
ANOMALIES_SHOWN: Final = 8
PERIODS: Final = ("1h", "6h", "24h", "7d", "30d", "60d", "90d", "year")
BY_JOB: Final = {"by": "job"}
"""A report or a query has the small charts as the lines of one chart."""
PANDAS: Final = """from chronos_client import Client

sql = {sql}
frame = Client({url!r}).query_dataframe(sql)"""


def render(console: Console) -> None:
    viewer_zone = console.zone
    try:
        console.zone = find_zone(st.query_params.get(ZONE) or viewer_zone).name
        selection = orjson.loads(st.query_params.get(SELECTED) or "null")
    except InvalidDocument, ValueError:
        selection = None
        st.warning("The link's time zone or selection is invalid, and is ignored.")
    with header("Explore"):
        actions = st.container(horizontal=True, width="content", key="explore_actions")
    with st.container(horizontal=True, vertical_alignment="center", key="explore_controls"):
        sentence = st.container(horizontal=True, vertical_alignment="center", gap="xsmall")
        period = time_range_control(console, "60d", all_time=True, presets=PERIODS)
    console.zone = viewer_zone
    spec = PeriodView(RunView.model_construct(**view_controls(console, period, sentence)), period)
    try:  # the node validates the view
        if chosen_kind() == SMALL_CHARTS:
            show_job_trends(console, spec, spec.request(console, "trends"))
            with actions:
                _actions(console, spec._replace(view=spec.view.model_copy(update=BY_JOB)))
        else:
            drawn = _full_chart(console, spec, selection)
            with actions:
                _actions(console, spec, drawn["sql"])
    except ApiError as error:
        show_error(error)
        st.button("Reset view", on_click=show_params, args=({},))


def _full_chart(console: Console, spec: PeriodView, selection: Selection | None) -> types.RunChart:
    """Show the view as one chart, and below it the selected runs or the anomalies."""
    drawn: types.RunChart = spec.request(console, "chart")
    selected = selection and spec.request(console, "selection", selection=selection)
    above = st.container(gap="xsmall")
    zooms = _drag_mode(console, spec, drawn) == ZOOM
    with above:
        gesture = show_chart(
            console,
            spec,
            drawn,
            key="explore_chart",
            height=300 if selected else 440,
            zooms=zooms,
            selection=selection,
        )
    if gesture:
        show_params(gesture.spec.params(console, gesture.selection))
        st.rerun()
    if selected:
        selected_runs(console, spec, selected)
    else:
        _anomalies(drawn)
    return drawn


def _anomalies(drawn: types.RunChart) -> None:
    """Rank the anomalies that the chart marks, which shows the jobs that changed."""
    marks = [mark for mark in drawn["chart"].get("annotations", ()) if mark.get("rank")]
    marks.sort(key=itemgetter("rank"))
    lines = [
        parts.line(
            f"{datetime.fromisoformat(mark['start']):%-d %b}",
            parts.link(Link("anomalies", {"finding": mark["id"]}), mark["text"], look="quiet"),
        )
        for mark in marks[:ANOMALIES_SHOWN]
    ]
    if lines:
        more = parts.link(Link("anomalies", {}), "All anomalies")
        title, caption = "Anomalies in this period", "most harmful first"
        panel(parts.section(title, caption, *lines, more=more), key="explore_anomalies")


def _drag_mode(console: Console, spec: PeriodView, drawn: types.RunChart) -> str:
    """Show what dragging over the chart does, and let the user choose that for a series."""
    if not drawn["chart"]["labels"]:
        st.caption("Choose a longer period or other jobs, or import past runs.")
        console.link("Import history", "import_history")
    elif spec.view.kind == "series":
        return st.segmented_control(
            "Dragging", (ZOOM, COMPARE), default=ZOOM, required=True, label_visibility="collapsed"
        )
    else:
        st.caption("Click or drag to see what is different about some runs.")
    return COMPARE


def _actions(console: Console, spec: PeriodView, sql: str = "") -> None:
    """Show the header's actions. Without `sql`, a query is requested when the user wants it."""

    def query() -> str:
        return sql or str(spec.request(console, "chart")["sql"])

    @st.dialog("Copy as pandas", width="large")
    def show_pandas() -> None:
        text = query().replace("\\", "\\\\").replace('"', '\\"')
        st.code(PANDAS.format(sql=f'"""\n{text}\n"""', url=console.client.url), "python")

    pin_button(console, title_of(spec.view), view=spec.view)
    more_menu(
        {"Open in SQL": lambda: console.go("sql", sql=query()), "Copy as pandas": show_pandas},
        key="explore",
    )
