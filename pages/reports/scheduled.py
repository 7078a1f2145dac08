"""Lists the reports that jobs have generated, and shows the chosen one."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from operator import itemgetter
from typing import Any, Final

import orjson
import streamlit as st

from app.console.panel import parts
from app.console.session import Console
from app.console.table import Column, Link, chosen_id, table, text, when
from app.console.widgets.layout import empty_state, header
from app.features.reports.downloads import written_report
from pages.reports.export import export_report
from pages.reports.report_view import ReportView

CHOSEN: Final = "report_written"
_DOCUMENT: Final = "_written_report"


def scheduled_reports(console: Console) -> None:
    """List the reports that jobs generated, newest first, and show the selected one."""
    with header("Scheduled reports", parent=("Reports", partial(console.go, "reports"))):
        actions = st.container(width="content")
    listed = console.client.reports.list_written(namespace=console.namespace or None, limit=100)
    if not (reports := listed["reports"]):
        empty_state(
            "No scheduled reports yet",
            "To schedule one, open a report and choose **Schedule report** in its ··· menu. Each "
            "report is listed here once its job has run.",
            key="reports",
        )
        return
    chosen = chosen_id("written_reports", CHOSEN, reports[0]["execution_id"], console.namespace)
    table(
        console,
        reports,
        _columns(console),
        key="written_reports",
        noun="report",
        identify=itemgetter("execution_id", "title"),
        current=chosen,
        page_size=10,
    )
    report = next((report for report in reports if report["execution_id"] == chosen), None)
    if report is None:
        st.caption("The chosen report is no longer listed. Choose another one.")
        return
    fetch = partial(written_report, console.client, chosen)
    with actions:
        export_report(report["kind"], fetch)
    if st.session_state.get(_DOCUMENT, ("",))[0] != chosen:
        with st.spinner("Generating the report"):
            st.session_state[_DOCUMENT] = chosen, orjson.loads(fetch("json"))["data"]
    label = f"{report['title']} from the job {report['job']}"
    run = parts.link(Link("execution", {"id": chosen}), label)
    ReportView(console, st.session_state[_DOCUMENT][1], None).show(run)


def _columns(console: Console) -> list[Column[Mapping[str, Any]]]:
    return [
        Column(
            "Report",
            lambda row: text(row["title"], Link("", {CHOSEN: row["execution_id"]})),
            order=itemgetter("title"),
        ),
        Column(
            "Job",
            lambda row: text(row["job"], Link("job", {"id": row["job_id"]})),
            order=itemgetter("job"),
        ),
        Column(
            "End of period", lambda row: when(row["until"], console.zone), order=itemgetter("until")
        ),
        Column(
            "Namespaces",
            lambda row: ", ".join(row.get("covered_namespaces", ())).replace("*", "all"),
            is_minor=True,
        ),
        Column("Sent to", lambda row: row.get("sent_to"), is_minor=True),
        Column("Summary", itemgetter("summary"), style="prose", is_minor=True),
    ]
