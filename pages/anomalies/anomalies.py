"""Console page for anomalies in the runs of jobs: their evidence, charts and triage."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Literal

import streamlit as st

from analytics.charts.units import milliseconds
from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.table import (
    Action,
    Cell,
    Column,
    Item,
    Link,
    PageRequest,
    Result,
    Rows,
    badge,
    chosen_id,
    confirm_each,
    lines,
    name_items,
    table,
    text,
    when,
)
from app.console.widgets.button_keys import subject_key
from app.console.widgets.comments import comments
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header, list_and_details, offer_history
from engine.core.english import counted
from engine.core.failure_text import failure_text
from engine.model.workflows.workflow import is_step
from pages.anomalies import feedback
from pages.anomalies.charts import DETECTOR, anomaly_chart, detection_method, scored_runs
from pages.anomalies.feedback import CHOSEN
from pages.changes.changes import show_changes
from pages.jobs.metric_goal import goal_button

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Anomalies", ":material/troubleshoot:", 1, "Anomalies", keywords="slower slow unusual outlier"
)
STATES = ["open", "acknowledged", "muted", "resolved"]
DEFAULT_STATES = ["open", "acknowledged"]
PACE_S = 5.0
TYPE = "type"
AnomalyType = Literal["slowdown", "speedup", "failures", "irregular", "outlier", "metric", "table"]
TYPES: dict[AnomalyType, tuple[str, str]] = {
    "slowdown": ("Slowdown", "orange"),
    "failures": ("Failures", "red"),
    "metric": ("Metric", "yellow"),
    "irregular": ("Irregular runs", "violet"),
    "table": ("Table change", "red"),
    "outlier": ("Outlier", "blue"),
    "speedup": ("Speedup", "green"),
}
"""The label and color of each type of anomaly."""
TABLE = "findings"
PAGE_SIZE = 15
Change = Literal["acknowledge", "mute", "resolve", "reopen"]
ACTIONS: dict[Change, tuple[str, str, str]] = {
    "acknowledge": (":material/visibility:", "acknowledged", "Mark this anomaly as seen."),
    "mute": (":material/notifications_off:", "muted", "Hide this anomaly until it ends."),
    "resolve": (
        ":material/check_circle:",
        "resolved",
        "Mark this anomaly as over, or accept the new level as normal.",
    ),
    "reopen": (":material/undo:", "open", "Mark this anomaly as open again."),
}
MAIN_ACTIONS: tuple[Change, ...] = ("acknowledge", "resolve")


def render(console: Console) -> None:
    with header("Anomalies"):
        pass
    if identity := st.query_params.get("job", ""):
        _job(console, identity)
        return
    if linked := st.query_params.get("finding", ""):
        _linked(console, linked)
        return
    _overview(console)
    feedback.precision(console)


def _overview(console: Console) -> None:
    """Show the filters and the list of anomalies, beside the chosen one."""
    only_type, states = _filters()
    filters = {
        "namespace": console.namespace or None,
        "state": ",".join(states) or None,
        "type": only_type,
    }

    def fetch(page: PageRequest) -> Rows[types.Finding]:
        query = filters | page.query | {"sort": "harm", "grouped": "true"}
        listed: types.Findings = console.client.request("GET", "/api/v1/findings", query)
        return Rows(listed["findings"], listed["total"], listed["next_cursor"])

    first = fetch(PageRequest("", None, 1)).rows
    # A chosen anomaly is still shown after a filter has hidden it.
    chosen = chosen_id(TABLE, CHOSEN, first[0]["id"] if first else "", filters)
    analysis = _analysis(console)
    if not first:
        _empty_list(console, analysis)
        if chosen:
            _show_anomaly(console, chosen)
        return
    with st.container():  # always drawn, so that the table below keeps its selection
        if analysis["state"] != "current":
            summary = analysis["summary"]
            st.caption(f":material/hourglass_top: The list may be incomplete. {summary}.")
    rows, details = list_and_details([2, 3])
    with rows:
        _list(console, fetch, filters, chosen)
    with details:
        _show_anomaly(console, chosen)


def _analysis(console: Console) -> types.AnomalyAnalysis:
    try:
        return console.client.findings.anomaly_analysis(namespace=console.namespace or None)
    except ApiError:
        summary = "This node does not report how far the analysis has come"
        return {"state": "waiting", "jobs": 0, "examined": 0, "summary": summary}


def _filters() -> tuple[AnomalyType | None, list[str]]:
    """Show the filters by type and by state, whose values are stored in the URL."""
    only_type = next((name for name in TYPES if name == st.query_params.get(TYPE)), None)
    if only_type is None and (unknown := st.query_params.get(TYPE)):
        st.warning(
            f"There is no anomaly type “{plain(unknown[:60])}”, so all types are shown. "
            f"Use one of: {', '.join(TYPES)}.",
            icon=":material/warning:",
        )
    labels = {"": "All"} | {name: label for name, (label, _) in TYPES.items()}
    st.session_state["anomalies_type"] = only_type or ""
    with st.container(horizontal=True, horizontal_alignment="distribute"):
        st.segmented_control(
            "Type",
            list(labels),
            format_func=lambda name: labels[name],
            required=True,
            key="anomalies_type",
            on_change=lambda: _filter_by_type(st.session_state["anomalies_type"]),
            label_visibility="collapsed",
        )
        states = st.pills(
            "State",
            STATES,
            default=DEFAULT_STATES,
            selection_mode="multi",
            key="anomalies_state",
            bind="query-params",
            label_visibility="collapsed",
        )
    return only_type, states


def _filter_by_type(name: str) -> None:
    for parameter in (CHOSEN, DETECTOR) if name else (CHOSEN, DETECTOR, TYPE):
        st.query_params.pop(parameter, None)
    if name:
        st.query_params[TYPE] = name


def _empty_list(console: Console, analysis: types.AnomalyAnalysis) -> None:
    """Show the empty state, mentioning any anomalies that the filters hide."""
    hidden = _count_anomalies(console)
    if not hidden:
        is_complete = analysis["state"] == "current" and analysis["examined"] > 0
        empty_state(
            "Nothing unusual found" if is_complete else analysis["summary"],
            f"{analysis['summary']}. New anomalies appear here automatically."
            if is_complete
            else "A job is examined once it has 8 runs, or 20 if it runs more than twice a day.",
            key="anomalies",
        )
        if not is_complete:
            offer_history(console)
        _await_findings(console, analysis)
        return
    empty_state(
        "No anomalies match the filters",
        f"The filters hide {counted(hidden, 'result')} of other types or in other states.",
        key="anomalies",
    )
    st.button("Show all", icon=":material/filter_alt_off:", on_click=_show_all)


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
    st.query_params.pop(TYPE, None)


def _list(
    console: Console,
    fetch: Callable[[PageRequest], Rows[types.Finding]],
    filters: object,
    chosen: str,
) -> None:
    """Show the ranked anomalies. The URL names the chosen one."""

    def summary(anomaly: types.Finding) -> Cell:
        name = text(_jobs(anomaly), Link("", {CHOSEN: anomaly["id"], DETECTOR: ""}))
        state = [] if anomaly["state"] == "open" else [badge(feedback.state_label(anomaly), "gray")]
        kind = badge(*TYPES[anomaly.get("type", "outlier")])
        if anomaly.get("harm") == "low":
            state.append(badge("low harm", "gray"))
        return lines([name, kind, *state], anomaly["evidence"])

    actions: list[Action[types.Finding]] = [
        Action(change.capitalize(), partial(_change_many, console, change))
        for change in MAIN_ACTIONS
    ]
    table(
        console,
        fetch,
        [Column("Most harmful first", summary, style="prose")],
        key=TABLE,
        noun="anomaly",
        identify=lambda anomaly: (anomaly["id"], _jobs(anomaly)),
        actions=actions if console.may("finding:update") else [],
        filters=filters,
        current=chosen,
        page_size=PAGE_SIZE,
    )


def _change_many(console: Console, change: Change, items: list[Item]) -> Result | None:
    name_items(items, "anomaly")
    request = partial(console.client.findings.update_status, action=change)
    verb, past = change.capitalize(), ACTIONS[change][1]
    return confirm_each(console, items, request, noun="anomaly", verb=verb, past=past)


def _jobs(anomaly: types.Finding) -> str:
    others = {member["job_id"] for member in anomaly.get("members", ())} - {anomaly["job_id"]}
    return anomaly["job_name"] + (f" and {counted(len(others), 'other job')}" if others else "")


def _name(anomaly: types.Finding) -> str:
    """Return an anomaly's job with badges for its type and, unless it is open, its state."""
    label, color = TYPES[anomaly.get("type", "outlier")]
    state = "" if anomaly["state"] == "open" else f" :gray-badge[{feedback.state_label(anomaly)}]"
    return f"**{plain(_jobs(anomaly))}** :{color}-badge[{label}]{state}"


def _linked(console: Console, identity: str) -> None:
    """Show the single anomaly whose id is in the page's URL."""
    if st.button("All anomalies", icon=":material/arrow_back:"):
        console.go("anomalies")
    _show_anomaly(console, identity)


def _show_anomaly(console: Console, identity: str) -> None:
    """Show an anomaly, with a chart of the affected runs and its comments."""
    try:
        finding = console.client.findings.read(identity)
        affected = console.client.findings.list_anomaly_runs(identity)
    except ApiError as error:
        show_error(error)
        return
    with st.container(border=True, key="card_finding", gap="xsmall"):
        _summary(console, finding)
        data, until = None, None
        if finding["signal"] != "table":  # a change of columns has nothing to chart
            data = scored_runs(
                console, finding["job_id"], finding["detector"], finding.get("metric", "")
            )
            until = anomaly_chart(console, finding, data).until
        _affected_runs(console, finding, affected)
        _changes(console, finding)
        _actions(console, finding)
        if members := finding.get("members"):
            _members(console, finding, members)
    if data:
        detection_method(console, data, expanded=DETECTOR in st.query_params, until=until)
    comments(console, f"finding/{finding['id']}", finding["namespace"])


def _members(console: Console, group: types.Finding, members: list[types.AnomalyMember]) -> None:
    st.caption(
        f"The listed runs are those of {plain(group['job_name'])}. Responses apply to all jobs."
    )
    columns: list[Column[types.AnomalyMember]] = [
        Column("Job", lambda row: text(row["job_name"], Link("anomalies", {"finding": row["id"]}))),
        Column("State", lambda row: badge(row["state"], "gray")),
        Column("Evidence", itemgetter("evidence"), style="prose"),
    ]
    table(
        console,
        members,
        columns,
        key="members",
        noun="anomaly",
        identify=itemgetter("id", "job_name"),
        filters=group["id"],
        page_size=10,
    )


def _summary(console: Console, finding: types.Finding) -> None:
    st.markdown(f"{_name(finding)} :gray[{plain(finding['namespace'])}]")
    st.markdown(plain(finding["evidence"]))
    state = f"{finding['state']} by {finding['by']}" if finding["by"] else ""
    first, last = (console.time_of(finding, at) for at in (finding["first_at"], finding["last_at"]))
    period = f"{first} to {last}" + ("" if console.by_job else f" {console.zone}")
    st.caption(plain(" · ".join(filter(None, (period, state, finding["note"])))))


def _affected_runs(console: Console, finding: types.Finding, affected: types.AnomalyRuns) -> None:
    """List the runs that an anomaly is about, unless "Open run" already leads to the only one."""
    runs, total = affected["runs"], affected["total"]
    if total < 2:
        return
    label = counted(total, "failed run" if finding["signal"] == "failures" else "run")
    with st.expander(f"Show the {label}", key=f"runs_{finding['id']}"):
        zone = console.zone_of(finding)
        columns: list[Column[types.AnomalyRun]] = [
            Column(
                "Scheduled",
                lambda run: when(
                    run["scheduled_time"], zone, Link("execution", {"id": run["execution_id"]})
                ),
            ),
            Column("Status", lambda run: badge(run["status"])),
            Column(
                "Duration",
                lambda run: milliseconds(run["duration_ms"]),
                order=itemgetter("duration_ms"),
                style="number",
            ),
            Column("Error", failure_text, style="prose"),
        ]
        identify = itemgetter("execution_id", "scheduled_time")
        table(
            console,
            runs,
            columns,
            key="affected",
            noun="run",
            identify=identify,
            filters=finding["id"],
            page_size=10,
        )
        if total > len(runs):
            st.caption(f"The latest {len(runs):,} are shown.")


def _changes(console: Console, finding: types.Finding) -> None:
    if finding["imported"] or not finding["execution_id"]:
        return
    panel = st.expander("Show what changed", key=f"changes_{finding['id']}", on_change="rerun")
    if panel.open:  # only then are the runs compared
        with panel:
            show_changes(console, {"id": finding["execution_id"], "job_id": finding["job_id"]})


def _actions(console: Console, finding: types.Finding) -> None:
    if console.may("finding:update", finding["namespace"]):
        with st.container(horizontal=True, vertical_alignment="center", gap="xsmall"):
            note = st.text_input(
                "Note",
                key=f"note_{finding['id']}",
                placeholder="Note (optional)",
                label_visibility="collapsed",
                width=220,
            )
            _action_buttons(console, finding, note)
    with st.container(horizontal=True, vertical_alignment="center"):
        if st.button(
            "Open run", icon=":material/receipt_long:", type="tertiary", key="finding_run"
        ):
            console.go("execution", id=finding["execution_id"])
        if not finding["imported"] and st.button(
            "Open job", icon=":material/work:", type="tertiary", key="finding_job"
        ):
            console.go("job", id=finding["job_id"])
        if finding["signal"] in ("metric", "duration") and not finding["imported"]:
            _goal(console, finding)
        if st.button("Permalink", icon=":material/link:", type="tertiary", key="finding_link"):
            console.go("anomalies", finding=finding["id"])
        if (group := finding.get("group_id", "")) not in ("", finding["id"]) and st.button(
            "Open group", icon=":material/stacks:", type="tertiary", key="finding_group"
        ):
            console.go("anomalies", finding=group)
        if finding["imported"]:
            st.caption("Imported: this cluster has no such job.")


def _goal(console: Console, finding: types.Finding) -> None:
    if is_step(finding["job_id"]):  # its goals are part of its workflow's definition
        return
    with suppress(ApiError):  # the user may be allowed to read only the job's runs
        job = console.client.jobs.read(finding["job_id"])
        goal_button(console, job, finding.get("metric", ""))


def _action_buttons(console: Console, finding: types.Finding, note: str) -> None:
    identity, shown = finding["id"], feedback.state_label(finding)
    if finding.get("feedback"):
        effect = "Reopen this anomaly, and report similar ones again."
        if st.button(
            "Undo feedback",
            icon=":material/undo:",
            help=effect,
            key=subject_key(f"undo_{identity}", shown),
        ):
            _change_state(console, identity, "reopen", note)
        return

    def button(action: Change, kind: Literal["secondary", "tertiary"] = "secondary") -> None:
        icon, state, effect = ACTIONS[action]
        key = subject_key(f"{action}_{identity}", shown)
        if state != finding["state"] and st.button(
            action.capitalize(), icon=icon, help=effect, key=key, type=kind
        ):
            _change_state(console, identity, action, note)

    for action in MAIN_ACTIONS if finding["state"] == "open" else ("reopen", "resolve"):
        button(action)
    with st.popover("Dismiss", icon=":material/block:"):
        button("mute", "tertiary")
        feedback.buttons(console, finding, note)


def _change_state(console: Console, identity: str, action: Change, note: str) -> None:
    console.submit(
        f"{action}_{identity}_{note}",
        lambda key: console.client.findings.update_status(
            identity, action, note=note, idempotency_key=key
        ),
        ACTIONS[action][1].capitalize(),
    )


def _job(console: Console, identity: str) -> None:
    job = scored_runs(console, identity)
    if job is None:
        return
    with st.container(horizontal=True, vertical_alignment="center"):
        st.markdown(
            f"**{plain(job['job_name'])}** :gray[{plain(job['namespace'])}]", width="stretch"
        )
        if st.button("All anomalies", icon=":material/arrow_back:"):
            console.go("anomalies")
        if not job["imported"] and st.button(
            "Open job", icon=":material/work:", key="anomalies_job"
        ):
            console.go("job", id=job["job_id"])
    detection_method(console, job, expanded=True)
