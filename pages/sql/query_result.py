"""Shows the result of a SQL query as a chart and a table, with download buttons."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import pandas as pd
import streamlit as st

from analytics.reports.query import QueryResult
from app.console.session import Console
from app.console.widgets.downloads import DOWNLOAD_MB_MAX, collect_download
from app.console.widgets.format import clock
from app.console.widgets.layout import section
from app.features.sql.calls import MEDIA, download_report
from app.features.sql.report_limits import REPORT_ROWS_MAX
from engine.core.english import counted
from engine.model.saved_query import distinct_columns
from pages.sql.result_chart import result_chart

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

LINKED_IDS: Final = {r"exe_[0-9a-f]{20}": "execution", r"job_[0-9a-f]{20}": "job"}


def query_result_card(console: Console, query: dict[str, Any]) -> None:
    """Show the query result in `answer`. Downloads rerun its `sql` with its `parameters`."""
    result: types.SqlRows = query["answer"]
    columns = distinct_columns(result["columns"])
    table = pd.DataFrame(result["rows"], columns=[column["name"] for column in columns])
    rows = counted(result["row_count"], "row")
    count = f"more than {rows}" if result["truncated"] else rows
    with section("Result", f"{count} in {result['elapsed_ms']:.0f} ms", key="r"):
        if notice := result.get("notice"):
            st.warning(notice, icon=":material/history:")
        chart, downloads = st.container(), st.container(horizontal=True)
        _rows(console, table)
        if result["truncated"]:
            st.caption(
                f"The table has the first {rows}, but a chart covers all. Downloads hold up to "
                f"{REPORT_ROWS_MAX['pdf']:,} rows as PDF and {REPORT_ROWS_MAX['xlsx']:,} as Excel. "
                f"CSV, Arrow and Parquet have all rows, but fail above {DOWNLOAD_MB_MAX} MB; use "
                "`chronosctl sql --file` for larger results."
            )
        st.caption(_freshness(result["as_of"], console.zone))
        if result["rows"]:
            with chart:  # after the rows, because it may take a while
                first = QueryResult(columns, result["rows"], result["truncated"], "")
                result_chart(console, query, first)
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
        "within seconds. Times in the history are in UTC."
    )


def _report_downloads(console: Console, query: Mapping[str, Any]) -> None:
    """Show the buttons that export the query, with the chart that is shown, as a report."""
    request = {field: query[field] for field in ("sql", "parameters", "chart", "columns")}
    request["chart_all_rows"] = True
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
