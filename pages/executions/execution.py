"""Console page for one run: its attempts, their steps, the request and the responses."""

from __future__ import annotations

import json
from functools import partial
from typing import TYPE_CHECKING

import pandas as pd
import streamlit as st

from analytics.charts.units import duration
from app.client.errors import ApiError, Unreachable
from app.client.run_summary import (
    answer_words,
    is_call,
    progress_words,
    runs_a_command,
    takes_change,
)
from app.console.page import Page
from app.console.session import Console
from app.console.widgets.comments import comments
from app.console.widgets.differences import differences_table
from app.console.widgets.format import (
    clock,
    counted,
    injected,
    localize_timestamps,
    plain,
    status_badge,
)
from app.console.widgets.layout import card, confirm_button, empty_state, header
from app.console.widgets.reasons import link_reason
from pages.replay.replay_session import failing_step

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Run", ":material/receipt_long:", 10, "Runs", hidden=True)
OPEN = ("running", "pending")
FAILED = ("failed", "unknown")
SHOWN_MAX = 16 * 1024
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
        empty_state("No run chosen", "Open one from the Executions page.", key="execution")
        return
    execution = console.client.executions.read(identity)
    with header(execution["job_name"] or execution["job_id"], f"execution {identity}"):
        _actions(console, execution)
    if chaos := execution.get("injected"):
        st.info(
            EFFECTS[chaos["effect"]].format(plain(chaos["experiment"])), icon=":material/science:"
        )
    _facts(console, execution)
    if execution["status"] in OPEN:
        _watch(console, execution)
    _related_runs(console, execution)
    if runs_a_command(execution) and execution["status"] == "running":
        _output(console, identity)
    for attempt in execution.get("attempts_detail", []):
        _attempt(attempt, console.zone_of(execution), execution)
    if missing := execution.get("attempts_missing"):
        st.warning(f"Attempts are missing: {plain(missing)}", icon=":material/warehouse:")
    if (label := imported_under(execution)) is not None:
        st.caption(
            f":material/upload_file: Imported under the label {plain(label)}. This run "
            "happened in another system, so its attempts and request are not available."
        )
    elif execution.get("request"):
        with card("Request", "secrets hidden", key="request"):
            st.code(json.dumps(execution["request"], indent=2), language="json")
    comments(console, f"run/{identity}", execution["namespace"])


@st.fragment(run_every="1s")
def _watch(console: Console, execution: types.ExecutionDetail) -> None:
    """Show an open run's progress, and redraw the page when its status changes."""
    try:
        now = console.client.executions.read(execution["id"])
    except Unreachable:  # try again at the next refresh
        return
    if now["status"] != execution["status"]:
        st.rerun()
    if progress := now.get("progress"):  # nodes of earlier releases do not report progress
        ends = console.time_of(execution, progress["ends_at"])
        with card("Progress", f"ends about {ends}" if progress["ends_at"] else "", key="progress"):
            st.progress(progress["share"], plain(progress_words(progress)))


@st.fragment(run_every="1s")
def _output(console: Console, identity: str) -> None:
    """Show the output that a running command has written so far."""
    try:
        written = console.client.executions.read_output(identity)
    except (ApiError, Unreachable):  # try again at the next refresh
        return
    with card("Output so far", written["node_id"], key="output"):
        if written["text"]:
            st.code(written["text"][-SHOWN_MAX:], language=None, wrap_lines=True)
        else:
            st.caption("No output yet. Live output is available on the node that runs the command.")


def _actions(console: Console, execution: types.ExecutionDetail) -> None:
    identity = execution["id"]
    request = execution["request"]
    is_workflow = request and request.get("url", "").startswith("workflow:")
    if is_workflow and st.button("Steps", icon=":material/account_tree:", key="open_steps"):
        console.go("workflow", id=execution["job_id"], run=identity)
    if st.button("Job", icon=":material/work:", key="open_job"):
        console.go("job", id=execution["job_id"])
    if st.button("Replay", icon=":material/slow_motion_video:", key="open_replay"):
        step = 0 if execution["status"] in ("success", *OPEN) else _failing_step(console, identity)
        console.go("replay", id=identity, **({"step": str(step)} if step else {}))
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
    if takes_change(execution) and st.button(
        "Edit and rerun", icon=":material/edit:", key="again_changed"
    ):
        console.go("again", id=identity)
    if st.button("Run again", type="primary", icon=":material/replay:", shortcut="X", key="again"):
        _confirm_again(console, execution)


@st.dialog("Run it again?")
def _confirm_again(console: Console, execution: types.ExecutionDetail) -> None:
    identity = execution["id"]
    st.markdown(f"**{plain(execution['job_name'] or execution['job_id'])}**")
    st.caption("The job runs once more now, using its current definition.")
    if st.button("Run", type="primary", icon=":material/replay:", key="really_again"):
        replay = console.carry_out(
            f"replay_{identity}",
            lambda key: console.client.jobs.replay_execution(
                execution["job_id"], identity, idempotency_key=key
            ),
            "Running again",
        )
        if replay is not None:
            console.go("execution", id=replay["replay_execution_id"])


def _failing_step(console: Console, identity: str) -> int:
    """Return the recorded step at which the replay debugger should open a failed run."""
    return console.attempt(lambda: failing_step(console.client, identity)) or 0


def _cancel(console: Console, identity: str) -> None:
    cancelled = console.carry_out(
        f"cancel_{identity}",
        lambda key: console.client.executions.cancel(identity, idempotency_key=key),
        "Execution cancelled",
    )
    if cancelled is not None:
        st.rerun()


def _facts(console: Console, execution: types.ExecutionDetail) -> None:
    with card("Outcome", key="outcome"):
        facts = {
            "Status": status_badge(execution["status"]),
            "Why": plain(_reason_text(console, execution)) or "–",
            "Scheduled": console.time_of(execution, execution["scheduled_time"]),
            "Started": console.time_of(execution, execution["started_at"]),
            "Ended": console.time_of(execution, execution["completed_at"]),
            "Duration": duration(execution["duration"] if execution["completed_at"] else None),
            "Trigger": execution["trigger"],
            "Node": execution["node_id"] or "–",
        }
        st.table(facts, border="horizontal", alt="The outcome of the run")
        link_reason(console, execution["reason"] or "")
        if execution["status"] in FAILED and imported_under(execution) is None:
            console.link("Show suggested fixes", "job", id=execution["job_id"], job_tab="Repairs")


def _reason_text(console: Console, execution: types.ExecutionDetail) -> str:
    return localize_timestamps(
        execution["reason"] or execution["error"], console.zone_of(execution)
    )


def _related_runs(console: Console, execution: types.ExecutionDetail) -> None:
    """Show a run's parent workflow, its original and its replays, with any differences."""
    identity, original = execution["id"], execution["replay_of"]
    if step := execution.get("step_of"):
        with card("Step", "of a workflow run", key="step_of"):
            console.link(
                f"{plain(step['step'])} of {step['run_id']}", "execution", id=step["run_id"]
            )
    if original:
        with card("Replay", "of an earlier run", key="replay_of"):
            if execution["differences"]:
                differences_table(execution["differences"])
            elif execution["change"] is None:
                st.caption("The job ran again without changes.")
            with st.container(horizontal=True):
                console.link("Open original run", "execution", id=original)
                console.link("Compare runs", "replay", id=original, other=identity)
    if execution["replays"]:
        with card("Reruns", key="replays"), st.container(horizontal=True):
            for replay in execution["replays"]:
                scheduled = console.time_of(execution, replay["scheduled_time"])
                console.link(f"{replay['status']} · {scheduled}", "execution", id=replay["id"])


def imported_under(execution: types.ExecutionDetail) -> str | None:
    """Return the label under which a run was imported, or None if it ran in this cluster."""
    kind, colon, label = execution["node_id"].partition(":")
    return label if colon and kind == "import" else None


def _attempt_summary(attempt: types.AttemptDetail, zone: str, *, is_http: bool) -> list[str]:
    """Return the parts of an attempt's one-line summary: outcome, response, node and start."""
    response = answer_words(attempt, is_http=is_http)
    parts = [attempt["outcome"] or "running", injected(attempt), response, attempt["node_id"]]
    return [plain(part) for part in parts if part] + [clock(attempt["started_at"], zone)]


def _attempt(attempt: types.AttemptDetail, zone: str, execution: types.ExecutionDetail) -> None:
    number = attempt["attempt"]
    with card(
        f"Attempt {number}",
        " · ".join(_attempt_summary(attempt, zone, is_http=is_call(execution))),
        key=f"attempt_{number}",
    ):
        if attempt["error"]:
            st.markdown(f":red[{plain(attempt['error'])}]")
        steps = attempt["steps"]
        if steps:
            table = pd.DataFrame(
                {
                    "step": [step["kind"] for step in steps],
                    "after ms": [step["offset_ms"] for step in steps],
                    "detail": [step["detail"] for step in steps],
                }
            )
            st.dataframe(
                table,
                hide_index=True,
                key=f"steps_{number}",
                alt=f"{counted(len(steps), 'step')} of attempt {number}",
                column_config={
                    "step": st.column_config.TextColumn(width=110),
                    "after ms": st.column_config.NumberColumn(width=110, format="%.1f"),
                    "detail": st.column_config.JsonColumn(width="large"),
                },
            )
        if attempt["response"]:
            st.caption("Output" if runs_a_command(execution) else "Response")
            st.code(attempt["response"], language=None, wrap_lines=True)
