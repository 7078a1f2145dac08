"""Console page that charts any measure of runs, and compares selected runs with the others."""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, Final

import orjson
import streamlit as st

from analytics.charts.view_sql import title_of
from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.format import plain
from app.console.widgets.layout import header, section
from app.console.widgets.pin import pin_button
from app.console.widgets.run_filter import open_in_sql
from app.console.widgets.time_range import RECENT_PRESETS, time_range_control
from app.console.widgets.view_chart import SELECTED, ZONE, ChartSpec, show_chart
from engine.core.errors import InvalidDocument
from engine.model.run_view import RunView
from engine.timing.zones import find_zone
from pages.explore.controls import show_params, view_controls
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
PANDAS: Final = """from chronos_client import Client

sql = {sql}
frame = Client({url!r}).query_dataframe(sql)"""


def render(console: Console) -> None:
    viewer_zone = console.zone
    try:
        console.zone = find_zone(st.query_params.get(ZONE) or viewer_zone).name
        selection = orjson.loads(st.query_params.get(SELECTED) or "null")
    except (InvalidDocument, ValueError):
        selection = None
        st.warning("The link's time zone or selection is invalid, and is ignored.")
    with header("Explore"):
        period = time_range_control(
            console, "30d", all_time=True, presets=(*RECENT_PRESETS, "year")
        )
    console.zone = viewer_zone
    spec = ChartSpec(RunView.model_construct(**view_controls(console, period)), period)
    try:  # the node validates the view
        drawn: types.RunChart = spec.request(console, "chart")
        selected = selection and spec.request(console, "selection", selection=selection)
    except ApiError as error:
        show_error(error)
        st.button("Reset view", on_click=show_params, args=({},))
        return
    with st.container(border=True, key="card_explore", gap="xsmall"):
        above = st.container(gap="xsmall")
        zooms = _toolbar(console, spec, drawn)
        with above:
            gesture = show_chart(
                console,
                spec,
                drawn,
                key="explore_chart",
                height=300 if selected else 420,
                zooms=zooms,
                selection=selection,
            )
    if gesture:
        show_params(gesture.spec.params(console, gesture.selection))
        st.rerun()
    if selected:
        selected_runs(console, spec, selected)
    else:
        _anomalies(console, drawn)


def _anomalies(console: Console, drawn: types.RunChart) -> None:
    """Rank the anomalies that the chart marks, which shows the jobs that changed."""
    marks = [mark for mark in drawn["chart"].get("annotations", ()) if mark.get("rank")]
    if not marks:
        return
    marks.sort(key=itemgetter("rank"))
    with section("Anomalies in this period", "the most harmful first", key="explore_anomalies"):
        for mark in marks[:ANOMALIES_SHOWN]:
            console.link(plain(mark["text"]), "anomalies", finding=mark["id"])
        if marks[ANOMALIES_SHOWN:]:
            console.link("All anomalies", "anomalies")


def _toolbar(console: Console, spec: ChartSpec, drawn: types.RunChart) -> bool:
    """Show the actions below the chart, and return whether dragging zooms."""
    mode = COMPARE
    with st.container(horizontal=True, vertical_alignment="center"):
        if not drawn["chart"]["labels"]:
            st.caption("Choose a longer period or other jobs, or import past runs.")
            console.link("Import history", "import_history")
            return False
        if spec.view.kind == "series":
            mode = st.segmented_control(
                "Dragging",
                (ZOOM, COMPARE),
                default=ZOOM,
                required=True,
                label_visibility="collapsed",
            )
        else:
            st.caption("Click or drag to see what is different about some runs.", width="content")
        st.space("stretch")
        pin_button(console, title_of(spec.view), view=spec.view)
        with st.popover("Copy as pandas", type="tertiary"):
            sql = drawn["sql"].replace("\\", "\\\\").replace('"', '\\"')
            st.code(PANDAS.format(sql=f'"""\n{sql}\n"""', url=console.client.url), "python")
        open_in_sql(console, drawn["sql"])
    return mode == ZOOM
