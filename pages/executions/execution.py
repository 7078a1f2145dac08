"""Console page for one run: its outcome, its output, and the request."""

from __future__ import annotations

import json
import re
from functools import partial
from typing import TYPE_CHECKING

import streamlit as st

from analytics.charts.units import duration, format_metric, metric_unit
from app.client.errors import ApiError, Unreachable
from app.client.run_summary import is_heartbeat_run, is_workflow_run, progress_words, takes_change
from app.console.page import Page
from app.console.session import Console
from app.console.widgets.comments import comments
from app.console.widgets.differences import differences_table
from app.console.widgets.format import full_reason, localize_timestamps, plain, status_badge
from app.console.widgets.layout import card, confirm_button, empty_state, header
from app.console.widgets.reasons import link_reason
from pages.executions.failure import show_cause, show_new_lines
from pages.executions.rerun import rerun_button
from pages.executions.run_output import run_output
from pages.executions.run_table import FAILED, OPEN, TRIGGERS, warnings_label
from pages.work.run_work import can_repair, is_handled, read_work, repair_button, work_banner

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Run", ":material/receipt_long:", 10, "Runs", hidden=True)
RECENT_RUNS = 6
VALUES_SHOWN = 8
VALUE_CHARS = 400
VALUES_HEIGHT_PX = 280
"""Metrics or outputs beyond either limit scroll in a box of this height."""
IDENTIFIER = re.compile(r"0\d+|\d{16,}|\d+e\d+")
"""Numbers whose exact text may matter, such as a postcode, a long ID or a commit."""
EFFECTS = {
    "failure": (
        "Injected by the chaos experiment **{}**. This failure does not reflect the target's "
        "health."
    ),
    "delay": (
        "Affected by the chaos experiment **{}**. The outcome is real, but the duration is not."
    ),
}


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    if not identity:
        empty_state("No run chosen", "Open one from the list of runs.", key="execution")
        console.link("All runs", "executions")
        return
    execution = console.client.executions.read(identity)
    work = None if execution["status"] in OPEN else read_work(console, identity)
    with header(execution["job_name"] or execution["job_id"], f"run {identity}"):
        _actions(console, execution, work)
    work_banner(console, execution, work)
    if chaos := execution.get("injected"):
        st.info(
            EFFECTS[chaos["effect"]].format(plain(chaos["experiment"])), icon=":material/science:"
        )
    _outcome(console, execution, work)
    if execution["status"] in OPEN:
        _watch(console, execution)
    if missing := execution.get("attempts_missing"):
        st.warning(f"Attempts are missing: {plain(missing)}", icon=":material/warehouse:")
    left, right = st.columns([2.6, 1])
    with left:
        new_lines = st.container() if execution["status"] in FAILED else left
        run_output(console, execution)
        if (label := imported_under(execution)) is not None:
            st.caption(
                f":material/upload_file: Imported under the label {plain(label)}. This run "
                "happened in another system, so its attempts and request are not available."
            )
        elif execution.get("request") and not is_heartbeat_run(execution):
            with st.expander("Request"):
                st.code(json.dumps(execution["request"], indent=2), language="json")
                st.caption("Secrets are redacted.")
    with right:
        _reported_values(execution)
        _details(console, execution, work)
    with left:
        _related_runs(console, execution)
        comments(console, f"run/{identity}", execution["namespace"])
    with right:
        _recent_runs(console, execution)
    with new_lines:  # last, because comparing large logs takes seconds
        show_new_lines(console, execution)


@st.fragment(run_every="1s")
def _watch(console: Console, execution: types.ExecutionDetail) -> None:
    """Show an open run's progress, and redraw the page when its status or attempt changes."""
    try:
        now = console.client.executions.read(execution["id"])
    except Unreachable:  # try again at the next refresh
        return
    if _stage(now) != _stage(execution):
        st.rerun()
    if progress := now.get("progress"):  # nodes of earlier releases do not report progress
        ends = console.time_of(execution, progress["ends_at"])
        with card("Progress", f"ends about {ends}" if progress["ends_at"] else "", key="progress"):
            st.progress(progress["share"], plain(progress_words(progress)))


def _stage(execution: types.ExecutionDetail) -> tuple[str, int, int]:
    return execution["status"], execution["attempts"], len(execution.get("attempts_detail", []))


def _actions(console: Console, execution: types.ExecutionDetail, work: types.Work | None) -> None:
    identity = execution["id"]
    if is_workflow_run(execution) and st.button(
        "Steps", icon=":material/account_tree:", key="open_steps"
    ):
        console.go("workflow", id=execution["job_id"], run=identity)
    if st.button("Job", icon=":material/work:", key="open_job"):
        console.go("job", id=execution["job_id"])
    has_steps = not is_heartbeat_run(execution)
    if has_steps and st.button("Replay", icon=":material/slow_motion_video:", key="open_replay"):
        console.go("replay", id=identity)
    if trace := execution.get("trace_url"):  # nodes of earlier releases do not report traces
        st.link_button("Trace", trace, icon=":material/account_tree:")
    namespace = execution["namespace"]
    if execution["status"] in OPEN:
        if not console.may("execution:cancel", namespace):
            return
        confirm_button(
            "Cancel",
            identity,
            "The run will end as cancelled. Anything that its target has already done is "
            "not undone.",
            partial(_cancel, console, identity),
            ":material/stop_circle:",
        )
        return
    if not console.may("execution:replay", namespace):
        return
    is_lost = execution.get("outcome") in ("failed", "missed") and not is_handled(work)
    if is_lost and st.button("Mark as done", icon=":material/done:", key="mark_done"):
        _confirm_done(console, identity)
    if is_heartbeat_run(execution):
        return
    if takes_change(execution) and st.button(
        "Run with changes", icon=":material/edit:", key="again_changed"
    ):
        console.go("again", id=identity)
    is_main = not is_handled(work) and not can_repair(work)
    if st.button(
        "Run again",
        type="primary" if is_main else "secondary",
        icon=":material/replay:",
        shortcut="X",
        key="again",
    ):
        _confirm_again(console, execution)
    repair_button(console, work)


@st.dialog("Mark the run as done?")
def _confirm_done(console: Console, identity: str) -> None:
    st.caption("Nothing is sent. Repairs, dependent jobs and alerts treat the run as a success.")
    note = st.text_input("Note for the audit log", key="done_note")
    if st.button("Mark as done", type="primary", key="really_done"):
        record = console.carry_out(
            f"done_{identity}",
            lambda key: console.client.executions.mark_done(
                identity, {"note": note}, idempotency_key=key
            ),
            "Run marked as done",
        )
        if record is not None:
            console.go("execution", id=record["id"])


@st.dialog("Run it again?")
def _confirm_again(console: Console, execution: types.ExecutionDetail) -> None:
    st.markdown(f"**{plain(execution['job_name'] or execution['job_id'])}**")
    st.caption("The job's current definition runs now, with this run's fire time and inputs.")
    rerun_button(console, execution, {}, "Run", "really_again")


def _cancel(console: Console, identity: str) -> None:
    console.submit(
        f"cancel_{identity}",
        lambda key: console.client.executions.cancel(identity, idempotency_key=key),
        "Run cancelled",
    )


def _outcome(console: Console, execution: types.ExecutionDetail, work: types.Work | None) -> None:
    """Show a run's status and the reason for it, the cause of a failure, and any warnings."""
    error = execution["error"]
    reason = full_reason(execution)
    if error and error in reason:
        error, reason = reason, ""
    zone, has_failed = console.zone_of(execution), execution["status"] in FAILED
    headline, *notes = [
        plain(localize_timestamps(text, zone)) for text in (error, reason) if text
    ] or [""]
    warnings = execution.get("warnings", [])
    badge = f":orange-badge[{warnings_label(execution)}]" if warnings else ""
    parts = [status_badge(execution["status"]), badge, headline]
    parts += (f":gray[{note}]" for note in notes)
    with st.container(key="run_outcome", gap="xsmall"):
        with st.container(horizontal=True, vertical_alignment="center"):
            st.markdown(" &nbsp; ".join(filter(None, parts)), width="content")
            link_reason(console, execution["reason"] or "")
            if has_failed and not is_handled(work) and imported_under(execution) is None:
                console.link(
                    "Show suggested fixes", "job", id=execution["job_id"], job_tab="Troubleshoot"
                )
        show_cause(execution)
        if warnings:
            st.warning("  \n".join(map(plain, warnings)), icon=":material/warning:")


def _reported_values(execution: types.ExecutionDetail) -> None:
    """Show the metrics of a run's last attempt, and then its other outputs."""
    attempts = execution.get("attempts_detail", [])
    outputs = attempts[-1].get("outputs", {}) if attempts else {}
    metrics = execution.get("metrics", {})
    groups = {
        "Metrics": {name: _metric_text(name, value) for name, value in metrics.items()},
        "Outputs": {
            name: text
            for name, text in outputs.items()
            if name not in metrics or IDENTIFIER.fullmatch(text)
        },
    }
    for title, values in groups.items():
        if values:
            with card(title, key=f"run_{title.lower()}"):
                rows = {plain(name): plain(text) or "–" for name, text in values.items()}
                is_long = len(rows) > VALUES_SHOWN or sum(map(len, rows.values())) > VALUE_CHARS
                with st.container(height=VALUES_HEIGHT_PX if is_long else "content", border=False):
                    st.table(rows, border="horizontal", alt=f"{title} of the run")


def _metric_text(name: str, value: float) -> str:
    """Format a metric in its unit. A plain number keeps all its digits."""
    unit = metric_unit(name)
    return f"{value:,.15g}" if unit == "number" else format_metric(value, unit)


def _resource_use(execution: types.ExecutionDetail) -> dict[str, str]:
    measured = [
        ("CPU time", execution.get("cpu_ms"), "ms"),
        ("Peak memory", execution.get("peak_memory_bytes"), "bytes"),
    ]
    return {name: format_metric(value, unit) for name, value, unit in measured if value is not None}


def _details(console: Console, execution: types.ExecutionDetail, work: types.Work | None) -> None:
    with card("Details", key="details"):
        facts = {
            **({"For date": work["date"]} if work and work["kind"] == "fire_time" else {}),
            "Scheduled": console.time_of(execution, execution["scheduled_time"]),
            "Started": console.time_of(execution, execution["started_at"]),
            "Ended": console.time_of(execution, execution["completed_at"]),
            "Duration": duration(execution["duration"] if execution["completed_at"] else None),
            **_resource_use(execution),
            "Attempts": str(execution["attempts"]),
            "Trigger": TRIGGERS.get(execution["trigger"]) or execution["trigger"],
            "Namespace": plain(execution["namespace"]),
            "Job version": str(execution.get("job_version") or "–"),
            "Node": plain(execution["node_id"]) or "–",
        }
        if context := execution.get("context"):
            people = {"Started by": context["initiator"], "Repeated by": context["requested_by"]}
            facts |= {label: plain(name) for label, name in people.items() if name}
        st.table(facts, border="horizontal", alt="Details of the run")
    if context and context["inputs"]:
        with card("Inputs", key="run_inputs"):
            st.code(json.dumps(context["inputs"], indent=2, ensure_ascii=False), language="json")


def _recent_runs(console: Console, execution: types.ExecutionDetail) -> None:
    """Link to the job's latest runs, which show whether a failure persists."""
    try:
        page = console.client.executions.list(job_id=execution["job_id"], limit=RECENT_RUNS).first()
    except ApiError:  # the run is a workflow step, or its job has been deleted
        return
    runs = page["executions"]
    if all(run["id"] == execution["id"] for run in runs):
        return
    with card("Latest runs", "of this job", key="recent_runs"), st.container(gap=None):
        for run in runs:
            label = f"{status_badge(run['status'])} {console.time_of(run, run['scheduled_time'])}"
            if run.get("warnings"):
                label += " :orange[:material/warning:]"
            if run["id"] == execution["id"]:
                label += " · **this run**"
            hint = warnings_label(run) or None
            if st.button(label, type="tertiary", key=f"recent_{run['id']}", help=hint):
                console.go("execution", id=run["id"])


def _related_runs(console: Console, execution: types.ExecutionDetail) -> None:
    """Show a run's parent workflow, its original and its replays, with any differences."""
    identity, original = execution["id"], execution["replay_of"]
    if step := execution.get("step_of"):
        with card("Step", "of a workflow run", key="step_of"):
            console.link(
                f"{plain(step['step'])} of {step['run_id']}", "execution", id=step["run_id"]
            )
    if original:
        with card("Repeat", "of an earlier run", key="replay_of"):
            if execution["differences"]:
                differences_table(execution["differences"])
            elif execution["change"] is None:
                st.caption("The job ran again without changes.")
            with st.container(horizontal=True):
                console.link("Open original run", "execution", id=original)
                console.link("Compare runs", "replay", id=original, other=identity)
    if execution["replays"]:
        with card("Later runs", "of the same work", key="replays"), st.container(horizontal=True):
            for replay in execution["replays"]:
                scheduled = console.time_of(execution, replay["scheduled_time"])
                console.link(f"{replay['status']} · {scheduled}", "execution", id=replay["id"])


def imported_under(execution: types.ExecutionDetail) -> str | None:
    """Return the label under which a run was imported, or None if it ran in this cluster."""
    kind, colon, label = execution["node_id"].partition(":")
    return label if colon and kind == "import" else None
