"""Shows the result of a SQL query as a table and a chart, with download buttons."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import msgspec
import pandas as pd
import streamlit as st

from analytics.charts.plot import plot
from analytics.charts.query_chart import query_charts
from analytics.charts.query_options import (
    GROUPS_MAX,
    KINDS,
    NO_CHART,
    ChartOptions,
    default_axes,
    default_kind,
)
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.downloads import DOWNLOAD_MB_MAX, collect_download
from app.console.widgets.explore import explore
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import card
from app.features.sql.calls import MEDIA, download_report
from app.features.sql.report_limits import REPORT_ROWS_MAX
from engine.core.english import counted
from engine.core.errors import InvalidDocument
from engine.model.saved_query import distinct_columns

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

LINKED_IDS: Final = {r"exe_[0-9a-f]{20}": "execution", r"job_[0-9a-f]{20}": "job"}


def query_result_card(console: Console, query: dict[str, Any]) -> None:
    """Show the query result in `answer`. Downloads rerun its `sql` with its `parameters`."""
    result: types.SqlRows = query["answer"]
    columns = distinct_columns(result["columns"])
    table = pd.DataFrame(result["rows"], columns=[column["name"] for column in columns])
    rows = counted(result["row_count"], "row")
    count = f"the first {rows}" if result["truncated"] else rows
    with card("Result", f"{count} in {result['elapsed_ms']:.0f} ms", key="r"):
        downloads = st.container(horizontal=True, vertical_alignment="center")
        if result["truncated"]:
            st.warning(
                f"The result has more than {rows}, and only these are shown. Downloads hold up to "
                f"{REPORT_ROWS_MAX['pdf']:,} rows as PDF and {REPORT_ROWS_MAX['xlsx']:,} as Excel. "
                f"CSV, Arrow and Parquet have all rows, but fail above {DOWNLOAD_MB_MAX} MB; use "
                "`chronosctl sql --file` for larger results.",
                icon=":material/warning:",
            )
        if notice := result.get("notice"):
            st.warning(notice, icon=":material/history:")
        _rows(console, table)
        st.caption(_freshness(result["as_of"], console.zone))
        query["shown_chart"] = _chart(table, columns, query)
        with downloads:
            _report_downloads(console, query)
            _data_downloads(console, query)


def _rows(console: Console, table: pd.DataFrame) -> None:
    """Show a result's rows. The IDs of runs and jobs open their pages in a new tab."""
    if table.empty:
        st.caption("No rows match.")
        return
    pages = {
        name: page
        for name in table.columns
        for pattern, page in LINKED_IDS.items()
        if all(isinstance(cell, str) and re.fullmatch(pattern, cell) for cell in table[name])
    }
    st.dataframe(
        table.assign(**{name: f"{page}?id=" + table[name] for name, page in pages.items()}),
        key="sql_table",
        hide_index=True,
        column_config=dict.fromkeys(pages, st.column_config.LinkColumn(display_text="=(.*)")),
        alt=f"The query result, {counted(len(table), 'row')}: {', '.join(table.columns)}",
    )


def _freshness(as_of: str | None, zone: str) -> str:
    if as_of is None:
        return "The node has not exported any history yet. Run the query again in a few seconds."
    return (
        f"The history as of {clock(as_of, zone)} {zone}. Runs that finished later appear "
        "within seconds."
    )


def _chart(
    table: pd.DataFrame, columns: list[dict[str, str]], query: Mapping[str, Any]
) -> ChartOptions | None:
    """Show a chart of a query result with its controls, and return what it shows."""
    numbers = [str(name) for name in table.select_dtypes("number").columns]
    if not numbers or table.shape[1] < 2 or table.empty:
        return None
    if not st.toggle("Show chart", value=True, key="sql_show_chart"):
        return None
    types = {column["name"]: column["type"] for column in columns}
    chart = _chart_controls(table, types, numbers, query.get("chart") or {})
    try:
        panels = query_charts(columns, query["answer"]["rows"], chart)
    except (InvalidDocument, ValueError):  # such as a time that Python cannot represent
        st.caption("These values cannot be drawn. Choose other columns for the chart.")
        return None
    for index, panel in enumerate(map(msgspec.to_builtins, panels)):
        st.caption(plain(panel["title"]))
        alt = descriptions.report_chart(panel)
        explore(plot(panels[index]), key=f"sql_panel_{index}", alt=alt)
    if types[chart.x].startswith("TIMESTAMP"):
        st.caption("Times are shown as the query returns them. Times in the history are in UTC.")
    return chart


def _chart_controls(
    table: pd.DataFrame, types: Mapping[str, str], numbers: list[str], saved: Mapping[str, Any]
) -> ChartOptions:
    """Show the chart's settings. They start as the saved query's, and reset for other columns."""
    names = list(types)
    default_x, default_y, default_color = default_axes(types, numbers)
    key = f"sql_chart_{hash((*names, *saved.values()))}"
    row = st.columns(5)
    x = row[1].selectbox("X axis", names, _index_of(names, saved.get("x"), default_x), key=key)
    heights = [name for name in numbers if name != x] or numbers
    y_index = _index_of(heights, saved.get("y"), default_y)
    y = row[2].selectbox("Y axis", heights, y_index, key=f"{key}_y")
    kind_index = _index_of(KINDS, saved.get("kind"), default_kind(types[x]))
    kind = row[0].selectbox("Chart type", KINDS, kind_index, key=f"{key}_kind_{x}")
    groups = [
        name
        for name in names
        if name not in (x, y) and table[name].dropna().map(str).nunique() <= GROUPS_MAX
    ]
    default_color = saved.get("color") or default_color
    color_index = groups.index(default_color) if default_color in groups else None
    color = row[3].selectbox(
        "Color by", groups, color_index, key=f"{key}_color_{x}_{y}", placeholder="None"
    )
    groups = [name for name in groups if name != color]
    panels = row[4].selectbox(
        "Split by", groups, None, key=f"{key}_panels_{color}", placeholder="None"
    )
    return ChartOptions(kind, x, y, color or "", panels or "")


def _index_of(names: Sequence[str], *preferred: str | None) -> int:
    return next((names.index(name) for name in preferred if name in names), 0)


def _report_downloads(console: Console, query: Mapping[str, Any]) -> None:
    """Show the buttons that export the query, with the chart that is shown, as a report."""
    chart = query["shown_chart"] or ChartOptions(NO_CHART)
    request = {"sql": query["sql"], "parameters": query["parameters"], "chart": chart._asdict()}
    if query["title"]:
        request["title"] = query["title"]

    def fetch(form: str) -> bytes:
        limit = REPORT_ROWS_MAX[form]  # the page and the report say if it applies
        return download_report(console.client, request | {"format": form, "limit": limit}).data

    for form, label in (("pdf", "PDF"), ("xlsx", "Excel")):
        _download_button(label, partial(fetch, form), f"chronos-{query['name']}.{form}")


def _data_downloads(console: Console, query: Mapping[str, Any]) -> None:
    request: types.SqlRequest = {
        "sql": query["sql"],
        "parameters": query["parameters"],
    }

    def fetch(form: str) -> bytes:
        return collect_download(console.client.stream_query(request, MEDIA[form]))

    for form, label in (("csv", "CSV"), ("arrow", "Arrow"), ("parquet", "Parquet")):
        _download_button(label, partial(fetch, form), f"chronos.{form}")


def _download_button(label: str, fetch: Callable[[], bytes], file_name: str) -> None:
    st.download_button(
        label, fetch, file_name, icon=":material/download:", key=f"d_{label}", on_click="ignore"
    )
