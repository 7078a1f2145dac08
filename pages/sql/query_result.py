"""Shows the result of a SQL query as a table and a chart, with download buttons."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import pandas as pd
import streamlit as st

from analytics.charts.colors import ACCENT, STATUS_COLOR
from analytics.charts.parts import LEGEND, day_axis, escape_for_plotly
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.explore import explore
from app.console.widgets.format import clock, counted
from app.console.widgets.layout import card
from app.features.sql.calls import download_result

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

DOWNLOAD_ROWS_MAX: Final = 100_000
KINDS: Final = ["bar", "line", "area", "point"]
PANELS_A_ROW: Final = 3
GROUPS_MAX: Final = 20
"""Most distinct values that a column may have to be readable as a colour or a panel."""
MARKER_POINTS_MAX: Final = 60
"""Lines with up to this many x values get markers, so that a single point is visible."""


def query_result_card(console: Console, query: dict[str, Any]) -> None:
    """Show the query result in `answer`. Downloads rerun its `sql` with its `parameters`."""
    result: types.SqlRows = query["answer"]
    table = pd.DataFrame(result["rows"], columns=[column["name"] for column in result["columns"]])
    rows = counted(result["row_count"], "row")
    cut = ", truncated (download for all rows)" if result["truncated"] else ""
    with card("Result", f"{rows}{cut} in {result['elapsed_ms']:.0f} ms", key="r"):
        if table.empty:
            st.caption("No rows match.")
        else:
            names = ", ".join(map(str, table.columns))
            st.dataframe(
                table, key="sql_table", hide_index=True, alt=f"The query result, {rows}: {names}"
            )
        st.caption(_freshness(result["as_of"], console.zone))
        _chart(table, result["columns"], query.get("chart") or {})
        _downloads(console, query)


def _freshness(as_of: str | None, zone: str) -> str:
    if as_of is None:
        return "The node has not exported any history yet. Run the query again in a few seconds."
    return (
        f"The history as of {clock(as_of, zone)} {zone}. Runs that finished later appear "
        "within seconds."
    )


def default_kind(type_of_x: str) -> str:
    """Return the default chart type: a line for a time axis, and bars for any other.

    >>> default_kind("TIMESTAMP"), default_kind("VARCHAR")
    ('line', 'bar')
    """
    return "line" if _is_time(type_of_x) else "bar"


def default_axes(types: Mapping[str, str], numbers: Sequence[str]) -> tuple[str, str, str | None]:
    """Return the default columns for a chart's x axis, y axis and colour.

    The x axis is the first time column, or else the first text column. The next text column is the
    colour.

    >>> default_axes({"week": "DATE", "job": "VARCHAR", "p50": "DOUBLE"}, ["p50"])
    ('week', 'p50', 'job')
    >>> default_axes({"job": "VARCHAR", "runs": "BIGINT"}, ["runs"])
    ('job', 'runs', None)
    """
    times = [name for name, kind in types.items() if _is_time(kind)]
    texts = [name for name in types if name not in numbers and name not in times]
    along = next(iter([*times, *texts, *types]))
    up = next((name for name in numbers if name != along), numbers[0])
    return along, up, next((name for name in texts if name != along), None)


def _is_time(kind: str) -> bool:
    return kind.startswith(("TIMESTAMP", "DATE"))


def _chart(table: pd.DataFrame, columns: list[dict[str, str]], saved: Mapping[str, Any]) -> None:
    """Show a chart of a query result, using the saved query's columns if they exist."""
    numbers = [str(name) for name in table.select_dtypes("number").columns]
    if not numbers or table.shape[1] < 2 or table.empty:
        return
    types = {column["name"]: column["type"] for column in columns}
    names = list(types)
    along, up, default_color = default_axes(types, numbers)
    with st.expander("Chart", icon=":material/bar_chart:", expanded=True):
        row = st.columns(5)
        x = row[0].selectbox("X", names, _index_of(names, saved.get("x") or along), key="sql_x")
        heights = [name for name in numbers if name != x] or numbers
        y = row[1].selectbox("Y", heights, _index_of(heights, saved.get("y") or up), key="sql_y")
        usual = saved.get("kind") or default_kind(types.get(x, ""))
        kind = row[2].selectbox("Kind", KINDS, _index_of(KINDS, usual), key=f"sql_kind_{x}")
        color_columns = [
            name for name in names if name not in (x, y) and table[name].nunique() <= GROUPS_MAX
        ]
        chosen = color_columns.index(default_color) if default_color in color_columns else None
        color = row[3].selectbox("Colour", color_columns, chosen, key=f"sql_color_{x}_{y}")
        facet_columns = [name for name in color_columns if name != color]
        facet = row[4].selectbox("Panels", facet_columns, None, key=f"sql_facet_{color}")
        pairs = zip(table[x], table[y], strict=True)
        points = [(x_value, value) for x_value, value in pairs if pd.notna(value)]
        alt_text = descriptions.query_chart(points, x, y, kind)
        drawn = table
        if _is_time(types.get(x, "")):
            times = pd.to_datetime(table[x], errors="coerce")
            drawn = table.assign(**{x: times}).sort_values(x, kind="stable")
        explore(
            _build_figure(drawn, kind, x=x, y=y, color=color, facet=facet),
            key="sql_chart",
            alt=alt_text,
        )
        if types.get(x, "").startswith("TIMESTAMP"):
            st.caption(
                "Times are shown as the query returns them. Times in the history are in UTC."
            )


def _build_figure(
    table: pd.DataFrame, kind: str, *, x: str, y: str, color: str | None, facet: str | None
) -> Any:
    """Build a Plotly Express figure from a table."""
    import plotly.express as px  # imported late, because it takes half a second

    table = table.map(lambda cell: escape_for_plotly(cell) if isinstance(cell, str) else cell)
    draw = {"bar": px.bar, "line": px.line, "area": px.area, "point": px.scatter}[kind]
    plain: dict[str, Any] = {"labels": {name: escape_for_plotly(name) for name in table.columns}}
    plain["color_discrete_map"] = STATUS_COLOR
    if kind in ("line", "area"):
        plain["markers"] = table[x].nunique() <= MARKER_POINTS_MAX
    if not color:
        plain["color_discrete_sequence"] = [ACCENT]
    if facet:
        plain |= {"facet_col": facet, "facet_col_wrap": PANELS_A_ROW}
        rows = -(-table[facet].nunique() // PANELS_A_ROW)
    else:
        rows = 1
    figure = draw(table, x=x, y=y, color=color, height=80 + 260 * rows, **plain)
    if pd.api.types.is_datetime64_any_dtype(table[x]):
        times = table[x].dropna()
        if (times == times.dt.normalize()).all():
            figure.update_xaxes(day_axis(times.min(), times.max()))
    if not facet:  # panel titles would overlap the legend
        figure.update_layout(legend=LEGEND)
    return figure.update_layout(margin={"l": 8, "r": 8, "t": 24, "b": 8})


def _index_of(names: Sequence[str], preferred: str | None) -> int:
    return names.index(preferred) if preferred in names else 0


def _downloads(console: Console, query: dict[str, Any]) -> None:
    request: types.SqlQuestion = {
        "sql": query["sql"],
        "limit": DOWNLOAD_ROWS_MAX,
        "parameters": query["parameters"],
    }

    def fetch(form: str) -> bytes:
        return download_result(console.client, request, form).data

    with st.container(horizontal=True):
        for form, label in (("csv", "CSV"), ("arrow", "Arrow"), ("parquet", "Parquet")):
            st.download_button(
                label,
                partial(fetch, form),
                f"chronos.{form}",
                icon=":material/download:",
                key=f"d_{form}",
            )
