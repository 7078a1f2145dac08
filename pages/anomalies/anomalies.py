"""Console page for anomalies in the runs of jobs: their evidence, charts and triage."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Final, Literal

import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.panel import Element, element, panel, parts
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header, more_menu, offer_history
from engine.core.english import counted
from pages.anomalies import feedback
from pages.anomalies.charts import DETECTOR, detection_method, scored_runs
from pages.anomalies.details import show_anomaly, show_linked_anomaly
from pages.anomalies.evidence import Evidence, read_evidence
from pages.anomalies.feedback import CHOSEN
from pages.anomalies.panel_charts import hour_bars
from pages.anomalies.responses import SECTION, change_several
from pages.anomalies.wording import anomaly_jobs, anomaly_summary
from pages.changes.changes import OTHER
from pages.explore.trend_tiles import trend_chart

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Anomalies", ":material/vital_signs:", 1, "Anomalies", keywords="slower slow unusual outlier"
)
STATES: Final = ["open", "acknowledged", "muted", "resolved"]
DEFAULT_STATES: Final = ["open", "acknowledged"]
PACE_S: Final = 5.0
TYPE: Final = "type"
CURSOR: Final = "after"
"""The URL parameter with the position of a later page of the list."""
AnomalyType = Literal["slowdown", "speedup", "failures", "irregular", "outlier", "metric", "table"]
TYPES: Final[dict[AnomalyType, str]] = {
    "slowdown": "Slowdown",
    "failures": "Failures",
    "metric": "Metric",
    "irregular": "Irregular runs",
    "table": "Table change",
    "outlier": "Outlier",
    "speedup": "Speedup",
}
PAGE_SIZE: Final = 12


def render(console: Console) -> None:
    if identity := st.query_params.get("job", ""):
        _job(console, identity)
    elif linked := st.query_params.get("finding", ""):
        with header("Anomaly", parent=("Anomalies", partial(console.go, "anomalies"))):
            pass
        show_linked_anomaly(console, linked)
    else:
        _list_and_chosen(console)


def _list_and_chosen(console: Console) -> None:
    """Show the filters and the list of anomalies, beside the chosen one."""
    with header("Anomalies", "most harmful first"):
        only_type, states = _filters()
        query = {
            "namespace": console.namespace or None,
            "state": ",".join(states) or None,
            "type": only_type,
            "sort": "harm",
            "grouped": "true",
            "limit": PAGE_SIZE,
            "cursor": st.query_params.get(CURSOR),
        }
        listed: types.Findings = console.client.request("GET", "/api/v1/findings", query)
        anomalies = listed["findings"]
        more_menu(_rare_actions(console, anomalies), key="anomalies")
    if only_type is None and (unknown := st.query_params.get(TYPE)):
        st.warning(
            f"There is no anomaly type “{plain(unknown[:60])}”, so all types are shown. "
            f"Use one of: {', '.join(TYPES)}.",
            icon=":material/warning:",
        )
    chosen, analysis = _chosen(anomalies, query), _analysis(console)
    if not anomalies:
        _empty_list(console, analysis)
        if chosen:  # it is still shown after a response has taken it off the list
            show_linked_anomaly(console, chosen)
        return
    evidence = read_evidence(console, anomalies)
    rows, details = st.container(key="anomaly_columns").columns([32, 68], gap="large")
    with rows:
        panel(_list(listed, evidence, chosen), key="anomalies")
        if analysis["state"] != "current":
            st.caption(f"The list may be incomplete. {analysis['summary']}.")
    with details:
        if anomaly := next((row for row in anomalies if row["id"] == chosen), None):
            show_anomaly(console, anomaly, evidence)
        else:
            show_linked_anomaly(console, chosen)


def _chosen(anomalies: list[types.Finding], query: Mapping[str, object]) -> str:
    """Return the URL's anomaly, or else the first. It stays chosen when the list changes."""
    listed_by, first = st.session_state.get("_first_anomaly", (None, ""))
    is_revisit = "anomalies" not in st.session_state  # the list was not drawn in the last run
    if listed_by != query or is_revisit:
        first = anomalies[0]["id"] if anomalies else ""
        st.session_state["_first_anomaly"] = query, first
    return st.query_params.get(CHOSEN) or str(first)


def _rare_actions(
    console: Console, anomalies: list[types.Finding]
) -> dict[str, Callable[[], object]]:
    precision = st.dialog("Precision in the last 30 days", width="large")(feedback.precision)
    actions: dict[str, Callable[[], object]] = {"Show precision": partial(precision, console)}
    if anomalies and console.may("finding:update"):
        several = st.dialog("Respond to several anomalies", width="medium")(change_several)
        actions["Respond to several"] = partial(several, console, anomalies)
    return actions


def _list(listed: types.Findings, evidence: Evidence, chosen: str) -> Element:
    def row(anomaly: types.Finding) -> Element:
        trend, runs = evidence.trends.get(anomaly["id"]), evidence.runs.get(anomaly["id"])
        state = "" if anomaly["state"] == "open" else feedback.state_label(anomaly)
        summary = anomaly_summary(anomaly, trend)
        chart = trend_chart(trend, 24) if trend else None
        return parts.item(
            element("span", anomaly_jobs(anomaly), " ", parts.toned(state)),
            parts.wrapped(summary),
            hour_bars(anomaly, runs["hours"]) if runs else chart,
            target=Link("", {CHOSEN: anomaly["id"], DETECTOR: "", OTHER: "", SECTION: ""}),
            is_selected=anomaly["id"] == chosen,
        )

    paging = []
    if CURSOR in st.query_params:
        paging.append(parts.link(Link("", {CURSOR: "", CHOSEN: ""}), "Back to the first"))
    if cursor := listed["next_cursor"]:
        label = f"More of all {listed['total']:,}"
        paging.append(parts.link(Link("", {CURSOR: cursor, CHOSEN: ""}), label))
    return element("div", parts.items(*map(row, listed["findings"])), parts.links(*paging))


def _analysis(console: Console) -> types.AnomalyAnalysis:
    try:
        return console.client.findings.anomaly_analysis(namespace=console.namespace or None)
    except ApiError:
        summary = "This node does not report how far the analysis has come"
        return {"state": "waiting", "jobs": 0, "examined": 0, "summary": summary}


def _filters() -> tuple[AnomalyType | None, list[str]]:
    """Show the filters by type and by state, whose values are stored in the URL."""
    only_type = next((name for name in TYPES if name == st.query_params.get(TYPE)), None)
    labels = {"": "All"} | {str(name): label for name, label in TYPES.items()}
    st.session_state["anomalies_type"] = only_type or ""
    chosen = st.query_params.get_all("anomalies_state") or DEFAULT_STATES
    words = "Open" if chosen == DEFAULT_STATES else ", ".join(chosen).capitalize() or "All"
    label = f"{words} · {TYPES[only_type]}" if only_type else words
    with st.popover(plain(label), key="anomaly_filters"):
        states = st.pills(
            "State",
            STATES,
            default=DEFAULT_STATES,
            selection_mode="multi",
            key="anomalies_state",
            bind="query-params",
            on_change=_back_to_first_page,
        )
        st.pills(
            "Type",
            list(labels),
            format_func=lambda name: labels[name],
            required=True,
            key="anomalies_type",
            on_change=lambda: _filter_by_type(st.session_state["anomalies_type"]),
        )
    return only_type, states


def _back_to_first_page() -> None:
    st.query_params.pop(CURSOR, None)


def _filter_by_type(name: str) -> None:
    for parameter in (CHOSEN, CURSOR, DETECTOR, TYPE):
        st.query_params.pop(parameter, None)
    if name:
        st.query_params[TYPE] = name


def _empty_list(console: Console, analysis: types.AnomalyAnalysis) -> None:
    """Show the empty state, mentioning any anomalies that the filters hide."""
    hidden = _count_anomalies(console)
    if not hidden:
        _show_progress(console, analysis)
        _await_findings(console, analysis)
        return
    empty_state(
        "No anomalies match the filters",
        f"The filters hide {counted(hidden, 'result')} of other types or in other states.",
        key="no_anomalies",
    )
    st.button("Show all", icon=":material/filter_alt_off:", on_click=_show_all)


def _show_progress(console: Console, analysis: types.AnomalyAnalysis) -> None:
    """Say why there are no anomalies: none was found, or runs are unexamined or too few."""
    summary, automatic = analysis["summary"], "New anomalies appear here automatically."
    if analysis["state"] == "current" and analysis["examined"]:
        empty_state("Nothing unusual found", f"{summary}. {automatic}", key="no_anomalies")
    elif analysis["state"] == "waiting":
        empty_state(summary, automatic, key="no_anomalies")
    else:
        rule = "A job is examined once it has 8 runs, or 20 if it runs more than twice a day."
        empty_state(summary, rule, key="no_anomalies")
        offer_history(console)


@st.fragment(key="findings_awaited", run_every=PACE_S)
def _await_findings(console: Console, shown: types.AnomalyAnalysis) -> None:
    """Redraw the page when the analysis has advanced, or the first anomaly is detected."""
    if _count_anomalies(console) or _analysis(console) != shown:
        st.rerun()


def _count_anomalies(console: Console) -> int:
    pages = console.client.findings.list(namespace=console.namespace or None, grouped=True, limit=1)
    return pages.first()["total"]


def _show_all() -> None:
    st.session_state["anomalies_state"] = STATES
    _filter_by_type("")


def _job(console: Console, identity: str) -> None:
    """Show how a detector rates the runs of the job whose ID is in the page's URL."""
    job = scored_runs(console, identity)
    name, namespace = (job["job_name"], job["namespace"]) if job else ("Job", "")
    with header(name, namespace, parent=("Anomalies", partial(console.go, "anomalies"))):
        if job and not job["imported"] and st.button("Open job", key="anomalies_job"):
            console.go("job", id=job["job_id"])
    if job:
        detection_method(console, job)
