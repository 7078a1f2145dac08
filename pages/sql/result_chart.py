"""Shows the chart of a query's result, which the node draws, and the controls for it."""

from __future__ import annotations

from typing import Any, Final, get_args

import msgspec
import streamlit as st

from analytics.charts.query_options import NO_CHART, complete_options, numeric_columns, y_columns
from analytics.reports.document import Chart
from analytics.reports.query import QueryResult
from app.client.errors import ApiError
from app.client.timeouts import REPORT_TIMEOUT_S
from app.console.session import Console, show_error
from app.console.widgets.explore import draw_chart
from app.console.widgets.format import plain
from app.sdk.chronos_client.course import data_of
from engine.core.errors import InvalidDocument
from engine.model.kinds.query import QueryChart

CHOSEN: Final = "sql_charts"
"""Session key of the charts by their results' columns, so that a chart survives an edit."""
KINDS: Final = {
    "line": "Line",
    "bar": "Stacked bars",
    "grouped_bar": "Grouped bars",
    "area": "Area",
    "point": "Points",
    "histogram": "Histogram",
    "none": "No chart",
}


def result_chart(console: Console, request: dict[str, Any], result: QueryResult, menu: Any) -> None:
    """Show a result's chart, and in `menu` the controls that set the request's `chart`."""
    names = tuple(column["name"] for column in result.columns)
    chosen = st.session_state.setdefault(CHOSEN, {})
    has_points = len(result.rows) > 1
    default = complete_options(QueryChart(), result) if has_points else NO_CHART
    saved = _saved_chart(request, result) if has_points or request["chart"] else None
    start = chosen.get(names) or saved or default
    figures = st.container(gap="xsmall")
    with menu, st.container(horizontal=True, width=480):
        options = _controls(result, start, default, request["id"])
    if has_points or options != NO_CHART:
        chosen[names] = options
    is_needless = options == default == NO_CHART
    request["chart"] = None if is_needless else options.model_dump(exclude_defaults=True)
    if options != NO_CHART:
        with figures:
            _figures(console, request)


def _saved_chart(request: dict[str, Any], result: QueryResult) -> QueryChart | None:
    """Return the open query's chart, unless it does not fit because the SQL was edited."""
    saved = QueryChart.model_validate(request["chart"] or {})
    try:
        return complete_options(saved, result)
    except InvalidDocument:
        return saved if request["is_saved"] else None


def _controls(result: QueryResult, start: QueryChart, default: QueryChart, key: str) -> QueryChart:
    names, numbers = [column["name"] for column in result.columns], numeric_columns(result)

    def choose(label: str, values: list[str], value: str) -> str:
        values = [*dict.fromkeys([*values, value])]  # the node reports a missing column
        return st.selectbox(
            label,
            values,
            values.index(value),
            format_func=lambda v: KINDS[v] if label == "Chart type" else v or "None",
            key=f"{key}_{label}",
            width=150,
        )

    kind = choose("Chart type", [*KINDS], start.kind)
    if kind == "none":
        return NO_CHART
    if start == NO_CHART or (start.kind == "histogram" and kind != "histogram"):
        start = default
    heights = y_columns(start.y, names) or numbers[-1:]
    fields = {"kind": kind}
    if kind == "histogram":
        column = start.x if start.kind == kind else [*heights, *names][0]
        fields["x"] = choose("Values", numbers, column)
    else:
        fields["x"] = choose("X axis", names, start.x or names[0])
        aggregates = [*get_args(QueryChart.model_fields["aggregate"].annotation)]
        fields["aggregate"] = choose(
            "Aggregate", aggregates, start.aggregate if heights else "count"
        )
        if fields["aggregate"] != "count":
            choices = dict.fromkeys([*numbers, *heights])
            fields["y"] = ",".join(st.multiselect("Y axis", choices, heights, key=key, width=260))
    fields["color"] = choose("Color by", ["", *names], start.color)
    fields["panels"] = choose("Split by", ["", *names], start.panels)
    return QueryChart.model_validate(fields)


def _figures(console: Console, request: dict[str, Any]) -> None:
    """Show the panels of a request's chart. The node only draws it again if it has changed."""
    body = {field: request[field] for field in ("sql", "parameters", "chart", "columns")}
    if request.get("drawn") != body:
        try:
            with st.spinner("Drawing the chart"):
                response = console.client.send(
                    "POST", "/api/v1/sql/chart", document=body, timeout=REPORT_TIMEOUT_S
                )
                request.update(drawn=body, panels=data_of(response)["charts"])
        except ApiError as error:
            request.update(drawn=body, panels=error)
    if isinstance(panels := request["panels"], ApiError):
        show_error(panels)
        return
    for index, panel in enumerate(panels):
        st.caption(plain(panel["title"]))
        height = 260 if len(panels) == 1 else 180
        draw_chart(msgspec.convert(panel, Chart), key=f"sql_panel_{index}", height=height)
    if not panels:
        st.caption(plain(f"No row has both a finite {body['chart']['x']} and a value to draw."))
    elif note := panels[0].get("note"):
        st.caption(plain(note))
