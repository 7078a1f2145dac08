"""Console page for viewing reports as dashboards, and for downloading and scheduling them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import timedelta
from functools import partial
from operator import itemgetter
from typing import Any

import orjson
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page
from app.console.session import Console, show_failure
from app.console.table import (
    Column,
    Link,
    chosen_id,
    table,
    text,
    when,
)
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header, offer_history
from app.console.widgets.pin import query_tile
from app.console.widgets.resource_form import (
    ResourceForm,
    edit_link,
    is_form_open,
    new_resource_button,
)
from app.console.widgets.run_filter import RunFilter
from app.console.widgets.time_range import DAY_PRESETS, TimeRange, time_range_control
from app.features.reports.downloads import generate_report, written_report
from engine.core.clock import SECOND_US, SystemClock, to_datetime
from pages.reports.report_view import ReportView
from pages.reports.tile_editor import TileEditor

PAGE = Page(
    "Reports", ":material/summarize:", 0, "Reports", kinds=("report",), keywords="dashboards"
)
FORMS = {
    "html": ("HTML", "html", "text/html"),
    "pdf": ("PDF", "pdf", "application/pdf"),
    "xlsx": ("Excel", "xlsx", None),
    "csv": ("CSV", "csv.zip", "application/zip"),
    "parquet": ("Parquet", "parquet.zip", "application/zip"),
}
TAB = "reports_tab"
CREATE, SCHEDULED = "Create", "Scheduled"
FORMER_TAB, FORMER_SCHEDULED = "reports_view", "Written by jobs"
"""The URL parameter and value with which earlier releases opened the Scheduled tab."""
CHOSEN = "report_written"
REPORT = "report"
"""The URL parameter that selects a report by its name or, in earlier releases, its title."""
BUTTONS_MAX = 6
"""More reports than this are offered in a list."""
GO_LIVE = "report_go_live"
LIVE_US = 60 * SECOND_US


def render(console: Console) -> None:
    with header("Reports"):
        console.link("Pin a chart", "explore")
        console.link("Pin an SQL result", "sql")
        new_resource_button(console, "report", "New report", _report_form)
    if st.query_params.pop(FORMER_TAB, None) == FORMER_SCHEDULED:
        st.session_state[TAB] = SCHEDULED
    create, scheduled = st.tabs([CREATE, SCHEDULED], key=TAB, bind="query-params")
    if scheduled.open:
        with scheduled:
            _scheduled_reports(console)
    else:
        with create:
            _on_demand_report(console)


def _report_form(form: ResourceForm) -> None:
    """Ask for a new report's name and queries."""
    form.show({"name": {}, "title": {}, "namespace": {}}, required=("name",))
    namespace = form.typed("namespace", form.console.default_namespace_for("query:update"))
    offered = {
        query["name"]: query
        for query in form.console.client.queries.list()["queries"]
        if query["built_in"] or query["namespace"] == namespace
    }
    queries = st.multiselect(
        "Saved queries, in order",
        [*offered],
        format_func=lambda name: f"{offered[name]['title']} ({name})",
    )
    if form.submit_button("Create"):
        if not queries:
            form.reject(("", "Choose at least one saved query."))
        tiles = [query_tile(offered[name]) for name in queries]
        saved = form.save({**form.values(), "queries": tiles})
        st.query_params[REPORT] = f"{saved['namespace']}/{saved['name']}"
        form.close()


def _on_demand_report(console: Console) -> None:
    kinds = {report["kind"]: report for report in console.client.reports.list()["reports"]}
    names = sorted(kinds, key=lambda name: (name != "weekly", "/" in name))
    titles = {
        name: kinds[name]["title"] + f" ({name.partition('/')[0]})" * ("/" in name)
        for name in names
    }
    linked = st.query_params.get(REPORT)
    st.session_state[REPORT] = next((n for n in names if linked in (n, titles[n])), "weekly")
    options: dict[str, Any] = {
        "format_func": titles.get,
        "label_visibility": "collapsed",
        "key": REPORT,
        "on_change": lambda: st.query_params.update({REPORT: st.session_state[REPORT]}),
    }
    top = st.container(horizontal=True, vertical_alignment="center")
    if len(names) > BUTTONS_MAX:
        kind = top.selectbox("Report", names, width=420, **options)
    else:
        kind = top.segmented_control("Report", names, required=True, **options)
    if explanation := kinds[kind]["explanation"]:
        st.caption(plain(explanation))
    params, period = _parameters(console, kind)
    top.space("stretch")
    if console.may("job:create") and top.button("Schedule report", icon=":material/schedule:"):
        chosen = {
            f"writes_{name}": str(params.get(name) or "")
            for name in ("namespace", "job", "tag", "slo")
        }
        console.go(
            "editor",
            writes=kind,
            writes_span=period.recurring_span,
            **{k: v for k, v in chosen.items() if v},
        )
    if "/" in kind:
        with top:
            edit_link(console, "report", kind)
    is_live = st.session_state.get("report_live", False) and not is_form_open()
    st.fragment(_dashboard, run_every=LIVE_US / SECOND_US if is_live else None)(
        console, kind, params, period
    )


def _dashboard(console: Console, kind: str, params: dict[str, Any], period: TimeRange) -> None:
    """Show a report. The last days of the weekly report end at midnight, unless it is live."""
    period = period.current()
    now = to_datetime(SystemClock().now_us()).replace(second=0, microsecond=0)
    # The period ends with this minute, so that it has the latest runs and the cache applies.
    until = now + timedelta(minutes=1) if period.is_live else period.end
    since = until - period.length if period.is_rolling else period.end - period.length
    is_days = period.is_rolling and period.length.days
    omits_today = kind == "weekly" and is_days and not st.session_state.get("report_live")
    if omits_today:
        first, last = (day - timedelta(days=1) for day in period.days)
        whole = TimeRange.of_days(first, last, console.zone)
        since, until = whole.end - whole.length, whole.end
    params = params | {"from": since.isoformat(), "to": until.isoformat()}
    fetch = partial(generate_report, console.client, kind, params)
    notice = st.container()
    try:
        editor = TileEditor(console, kind) if "/" in kind else None
        runs = _report(console, (kind, params, now, editor and editor.version), fetch, editor)
        listed = console.client.request(
            "GET", "/api/v1/executions", runs.query(console) | {"limit": 1}
        )
    except (ApiError, Unreachable) as error:  # the page's handler does not cover a fragment
        show_failure(error)
        return
    if not listed["total"]:
        with notice.container(border=True, horizontal=True, vertical_alignment="center"):
            st.markdown(
                "No runs in this period, which ends at midnight."
                if omits_today
                else "No runs in this period."
            )
            if omits_today and st.button("Include today", type="primary"):
                st.session_state[GO_LIVE] = True
                st.rerun()
        with notice:
            offer_history(console)


def _scheduled_reports(console: Console) -> None:
    """List the reports that jobs generated, newest first, and show the selected one."""
    reports = console.client.reports.list_written(namespace=console.namespace or None, limit=100)[
        "reports"
    ]
    if not reports:
        empty_state(
            "No scheduled reports yet",
            "To schedule one, open **Create** and choose **Schedule report**. Each report is "
            "listed here once its job has run.",
            key="reports",
        )
        return
    chosen = chosen_id("written_reports", CHOSEN, reports[0]["execution_id"], console.namespace)
    columns: list[Column[Mapping[str, Any]]] = [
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
    table(
        console,
        reports,
        columns,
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
    with st.container(horizontal=True, vertical_alignment="center"):
        st.markdown(
            f"**{plain(report['title'])}** from the job {plain(report['job'])}", width="content"
        )
        if st.button("Open run", icon=":material/open_in_new:", type="tertiary"):
            console.go("execution", id=report["execution_id"])
    fetch = partial(written_report, console.client, report["execution_id"])
    try:
        _report(console, report["execution_id"], fetch)
    except ApiError as error:
        show_failure(error)


def _report(
    console: Console,
    request: object,
    fetch: Callable[[str], bytes],
    editor: TileEditor | None = None,
) -> RunFilter:
    """Show a report and its downloads, and return its runs. It is cached by request."""
    cache_key = console.client.url, request
    cached_key, document = st.session_state.get("report_cache", (None, None))
    if cached_key != cache_key:
        with st.spinner("Generating the report"):
            document = orjson.loads(fetch("json"))["data"]
        st.session_state["report_cache"] = cache_key, document
    _downloads(f"chronos-{document['kind'].replace('/', '-')}", fetch)
    view = ReportView(console, document, editor)
    view.show()
    return view.runs


def _parameters(console: Console, kind: str) -> tuple[dict[str, Any], TimeRange]:
    """Show the filters, and return them with the time range."""
    params: dict[str, Any] = {"zone": console.zone, "namespace": console.namespace}
    with st.container(horizontal=True, vertical_alignment="bottom"):
        period = time_range_control(console, "7d", presets=DAY_PRESETS)
        job = st.text_input(
            "Job", key="report_job", bind="query-params", placeholder="namespace/name", width=220
        )
        tag = st.text_input(
            "Tag", key="report_tag", bind="query-params", placeholder="team:payments", width=180
        )
        params |= {"job": job.strip(), "tag": tag.strip()}
        if kind == "reliability":
            goal = st.number_input(
                *("SLO (%)", 50.0, 99.999, 99.0, 0.1),
                key="report_slo",
                bind="query-params",
                width=140,
            )
            params["slo"] = round(goal / 100, 7)
        if st.session_state.pop(GO_LIVE, False):
            st.session_state["report_live"] = True
        st.toggle(
            "Live",
            key="report_live",
            bind="query-params",
            help="Include today, and refresh every minute.",
        )
    return params, period


def _downloads(name: str, fetch: Callable[[str], bytes]) -> None:
    with st.container(horizontal=True):
        for form, (label, suffix, media) in FORMS.items():
            st.download_button(
                label,
                partial(fetch, form),
                f"{name}.{suffix}",
                mime=media,
                icon=":material/download:",
                key=f"report_{form}",
            )
