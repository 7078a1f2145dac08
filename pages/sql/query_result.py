"""Shows the result of a SQL query as a chart and a table, with its Export menu."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from analytics.reports.query import QueryResult
from analytics.reports.query import result_table as table_of
from app.console.session import Console
from app.console.widgets.downloads import DOWNLOAD_MB_MAX, Download, collect_download, export_menu
from app.console.widgets.format import clock
from app.console.widgets.result_table import result_table
from app.features.sql.calls import MEDIA, download_report
from app.features.sql.report_limits import REPORT_ROWS_MAX
from engine.core.english import counted
from engine.model.saved_query import distinct_columns
from pages.sql.result_chart import result_chart

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE_SIZE: Final = 25


def query_result(console: Console, query: dict[str, Any]) -> None:
    """Show the query result in `answer`. Downloads rerun its `sql` with its `parameters`."""
    result: types.SqlRows = query["answer"]
    first = QueryResult(
        distinct_columns(result["columns"]), result["rows"], result["truncated"], ""
    )
    rows = counted(result["row_count"], "row")
    count = f"more than {rows}" if result["truncated"] else rows
    heading = st.container(horizontal=True, vertical_alignment="center")
    heading.markdown(
        f"**Result** &nbsp; :gray[{count} in {result['elapsed_ms']:.0f} ms]", width="stretch"
    )
    if notice := result.get("notice"):
        st.warning(notice, icon=":material/history:")
    chart = st.container()
    if result["rows"]:
        result_table(console, table_of("result", "", first), key="sql_table", page_size=PAGE_SIZE)
    else:
        st.caption("No rows match.")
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
            result_chart(console, query, first, heading.popover("Chart", key="sql_chart_menu"))
    with heading:
        export_menu(
            [*_report_downloads(console, query), *_data_downloads(console, query)], key="sql"
        )


def _freshness(as_of: str | None, zone: str) -> str:
    if as_of is None:
        return "The node has not exported any history yet. Run the query again in a few seconds."
    return (
        f"The history as of {clock(as_of, zone)} {zone}. Runs that finished later appear "
        "within seconds. Times in the history are in UTC."
    )


def _report_downloads(console: Console, query: Mapping[str, Any]) -> list[Download]:
    """Return the exports of the query as a report, with the chart that is shown."""
    request = {field: query[field] for field in ("sql", "parameters", "chart", "columns")}
    request["chart_all_rows"] = True
    if query["title"]:
        request["title"] = query["title"]

    def fetch(form: str) -> bytes:
        limit = REPORT_ROWS_MAX[form]  # the page and the report say if it applies
        return download_report(console.client, request | {"format": form, "limit": limit}).data

    return [
        Download(label, partial(fetch, form), f"chronos-{query['name']}.{form}")
        for form, label in (("pdf", "PDF"), ("xlsx", "Excel"))
    ]


def _data_downloads(console: Console, query: Mapping[str, Any]) -> list[Download]:
    request: types.SqlRequest = {
        "sql": query["sql"],
        "parameters": query["parameters"],
    }

    def fetch(form: str) -> bytes:
        return collect_download(console.client.stream_query(request, MEDIA[form]))

    forms = {"csv": "CSV", "arrow": "Arrow", "parquet": "Parquet"}
    return [
        Download(label, partial(fetch, form), f"chronos.{form}") for form, label in forms.items()
    ]
