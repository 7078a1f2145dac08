"""Console page that shows a report as a grid of tiles, and exports, schedules and edits it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Final, NamedTuple

import orjson
import streamlit as st

from app.console.page import Page
from app.console.panel import parts
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import plain
from app.console.widgets.layout import header, more_menu, offer_history
from app.console.widgets.live import showing_errors
from app.console.widgets.pin import DEFAULT_PERIOD, PERMISSION, query_tile
from app.console.widgets.resource_form import (
    ResourceForm,
    is_form_open,
    new_resource_dialog,
    open_resource_form,
)
from app.console.widgets.time_range import DAY_PRESETS, TimeRange, time_range_control
from app.features.reports.downloads import generate_report
from engine.core.clock import SystemClock, to_datetime
from pages.reports.export import export_report
from pages.reports.related_pages import related_page
from pages.reports.report_view import ReportView
from pages.reports.scheduled import scheduled_reports
from pages.reports.tile_dialogs import add_file, show_open_dialog
from pages.reports.tile_editor import REPORT, TileEditor, offer_undo

PAGE = Page(
    "Reports",
    ":material/summarize:",
    0,
    "Reports",
    kinds=("report",),
    keywords="dashboards costs money bill price budget spend chargeback finops capacity autoscale "
    "endpoints targets circuit breaker",
)
DEFAULT_REPORT: Final = "weekly"
TAB, SCHEDULED = "reports_tab", "Scheduled"
LIVE: Final = "report_live"
"""The URL parameter that includes today, and refreshes the report every minute."""
_DOCUMENT: Final = "_report_document"


class _Request(NamedTuple):
    """A report with the period and the filters that the user has chosen."""

    kind: str
    period: TimeRange
    filters: dict[str, Any]

    @property
    def omits_today(self) -> bool:
        """Whether the period ends at midnight, as the last days of the weekly report do."""
        is_days = self.period.is_rolling and self.period.length.days > 0
        return self.kind == DEFAULT_REPORT and is_days and not _is_live()

    def params(self) -> dict[str, Any]:
        """Return the API's parameters as of now."""
        period = self.period.current()
        # The period ends with this minute, so that it has the latest runs and the cache applies.
        until = _this_minute() + timedelta(minutes=1) if period.is_live else period.end
        since = until - period.length if period.is_rolling else period.end - period.length
        if self.omits_today:
            whole = period.without_today()
            since, until = whole.end - whole.length, whole.end
        return self.filters | {"from": since.isoformat(), "to": until.isoformat()}


def render(console: Console) -> None:
    if st.query_params.get(TAB) == SCHEDULED:
        scheduled_reports(console)
        return
    reports = {report["kind"]: report for report in console.client.reports.list()["reports"]}
    titles = _titles(reports)
    linked = st.query_params.get(REPORT, DEFAULT_REPORT)
    kind = next((name for name in titles if linked in (name, titles[name])), DEFAULT_REPORT)
    namespace = kind.rpartition("/")[0]
    # A built-in report has no namespace, and cannot be edited.
    editor = TileEditor(console, kind) if namespace and console.may(PERMISSION, namespace) else None
    with header(reports[kind]["title"], partial(_switcher, console, titles)):
        default = reports[kind].get("period") or DEFAULT_PERIOD
        period = time_range_control(console, default, presets=("24h", *DAY_PRESETS))
        request = _Request(kind, period, _filters(console, kind))
        export_report(kind, partial(generate_report, console.client, kind, request.params()))
        more_menu(_actions(console, request, editor), key="report")
    with st.container(key="report_notices"):
        offer_undo(console, kind)
        if linked not in (kind, titles[kind]):
            st.caption(f"There is no report {plain(linked)}. It may have been deleted.")
    new_resource_dialog(console, "report", "New report", _report_form)
    is_editing = bool(editor and show_open_dialog(editor)) or is_form_open()
    # A refresh would close an open dialog or form.
    if _is_live() and not is_editing:
        st.fragment(_report, run_every="60s")(console, request, editor)
    else:
        _report(console, request, editor)


def _titles(reports: Mapping[str, Mapping[str, str]]) -> dict[str, str]:
    """Return the title of each report, with the default one first and the users' ones last."""
    names = sorted(reports, key=lambda name: (name != DEFAULT_REPORT, "/" in name))
    return {
        name: reports[name]["title"] + f" ({name.partition('/')[0]})" * ("/" in name)
        for name in names
    }


def _switcher(console: Console, titles: Mapping[str, str]) -> None:
    """Show the menu of all reports. The stylesheet lays its button over the page's title."""
    chosen = st.menu_button(
        "Switch report",
        [*titles],
        format_func=lambda name: plain(titles[name]),
        key="report_switch",
    )
    if chosen:
        kept = ("since", "until", "report_job", "report_tag", LIVE)
        params = {name: value for name, value in st.query_params.items() if name in kept}
        console.go("reports", **params, report=chosen)


def _filters(console: Console, kind: str) -> dict[str, Any]:
    """Show the menu of filters, and return them as parameters of the API."""
    options: dict[str, Any] = {"bind": "query-params", "width": 260}
    with st.popover("Filter", icon=":material/filter_list:", key="report_filter"):
        job = st.text_input("Job", key="report_job", placeholder="namespace/name", **options)
        tag = st.text_input("Tag", key="report_tag", placeholder="team:payments", **options)
        filters: dict[str, Any] = {"job": job.strip(), "tag": tag.strip()}
        if kind == "reliability":
            goal = st.number_input("SLO (%)", 50.0, 99.999, 99.0, 0.1, key="report_slo", **options)
            filters["slo"] = round(goal / 100, 7)
    return filters | {"zone": console.zone, "namespace": console.namespace}


def _actions(
    console: Console, request: _Request, editor: TileEditor | None
) -> dict[str, Callable[[], object]]:
    actions: dict[str, Callable[[], object]] = {}
    if related := related_page(request.kind):
        actions[related.label] = partial(console.go, related.path)
    actions["Stop refreshing" if _is_live() else "Refresh every minute"] = _toggle_live
    if console.may("job:create"):
        actions["Schedule report"] = partial(_schedule, console, request)
    actions["Show scheduled reports"] = partial(console.go, "reports", **{TAB: SCHEDULED})
    if console.may(PERMISSION):
        actions["New report"] = partial(open_resource_form, "report")
        actions["Pin a chart or a number"] = partial(console.go, "explore")
        actions["Pin an SQL result"] = partial(console.go, "sql")
    if editor:
        actions["Add a job's file"] = partial(add_file, editor)
        actions["Edit report"] = partial(console.go, "resources", id=f"report/{editor.ref}")
    if editor and console.may("query:delete", editor.namespace):
        actions["Delete report"] = editor.delete
    return actions


def _is_live() -> bool:
    return st.query_params.get(LIVE, "").lower() == "true"


def _toggle_live() -> None:
    if _is_live():
        del st.query_params[LIVE]
    else:
        st.query_params[LIVE] = "true"
    st.rerun()


def _schedule(console: Console, request: _Request) -> None:
    names = ("namespace", "job", "tag", "slo")
    chosen = {
        f"writes_{name}": str(value) for name in names if (value := request.filters.get(name))
    }
    console.go("editor", writes=request.kind, writes_span=request.period.recurring_span, **chosen)


def _this_minute() -> datetime:
    return to_datetime(SystemClock().now_us()).replace(second=0, microsecond=0)


def _report(console: Console, request: _Request, editor: TileEditor | None) -> None:
    """Show a report. The session keeps it for this minute, so that sorting a table is quick."""
    with showing_errors():  # the page's handler does not cover a fragment
        params = request.params()
        key = console.client.url, request.kind, params, _this_minute(), editor and editor.version
        cached_key, document, has_runs = st.session_state.get(_DOCUMENT, (None, None, True))
        with st.container(key="report_progress"):  # always drawn, so that the tiles stay in place
            if cached_key != key:
                with st.spinner("Generating the report"):
                    generated = generate_report(console.client, request.kind, params, "json")
                document = orjson.loads(generated)["data"]
            view = ReportView(console, document, editor)
            if cached_key != key:
                query = view.runs.query(console) | {"limit": 1}
                has_runs = console.client.request("GET", "/api/v1/executions", query)["total"] > 0
                st.session_state[_DOCUMENT] = key, document, has_runs
            if not has_runs:
                _no_runs(console, request)
        related = related_page(request.kind)
        view.show(related and parts.link(Link(related.path, {}), related.label))


def _no_runs(console: Console, request: _Request) -> None:
    with st.container(horizontal=True, horizontal_alignment="center", vertical_alignment="center"):
        ending = ", which ends at midnight" if request.omits_today else ""
        st.markdown(f"**No runs in this period{ending}.**", width="content")
        if request.omits_today and st.button("Include today", type="primary"):
            _toggle_live()
    offer_history(console)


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
