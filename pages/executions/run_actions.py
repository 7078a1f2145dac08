"""The buttons and the menu for a run or one of its steps, and their dialogs."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

import streamlit as st

from app.client.run_summary import is_heartbeat_run, takes_change
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import confirm_button, more_menu
from pages.executions.rerun import rerun_button
from pages.executions.run_table import OPEN
from pages.executions.shown_run import RunSteps, ShownRun
from pages.work.run_work import can_repair, is_handled, repair_button
from pages.workflows.resume import is_resumable, resume_button

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def run_actions(console: Console, shown: ShownRun, work: types.Work | None) -> None:
    """Show the actions that the user has permission for. At most one is primary."""
    execution, steps = shown.execution, shown.steps
    menu = _menu_actions(console, execution, work)
    if trace := execution.get("trace_url"):
        st.link_button("Trace", trace)
    if execution["status"] in OPEN:
        _cancel_button(console, execution, "Cancel", _cancel_effect(steps))
    elif "Run again" in menu and steps and is_resumable(steps.run) and not is_handled(work):
        repair_button(console, work, is_primary=False)
        resume_button(console, steps.current, steps.run)
    elif run_again := menu.pop("Run again", None):
        is_main = not is_handled(work) and not can_repair(work)
        if st.button(
            "Run again", type="primary" if is_main else "secondary", shortcut="X", key="again"
        ):
            run_again()
        repair_button(console, work)
    more_menu(menu, key=execution["id"])


def step_actions(console: Console, step_run: types.ExecutionDetail) -> None:
    """Show the actions for the run of one step."""
    if step_run["status"] in OPEN:
        _cancel_button(console, step_run, "Cancel step", _cancel_effect(None))
    menu = _menu_actions(console, step_run, None)
    menu.pop("Mark as done", None)  # a step has its own form, which continues the workflow
    more_menu(menu, key=step_run["id"])


def _menu_actions(
    console: Console, execution: types.ExecutionDetail, work: types.Work | None
) -> dict[str, Callable[[], object]]:
    identity, is_started_here = execution["id"], not is_heartbeat_run(execution)
    actions: dict[str, Callable[[], object]] = {}
    if is_started_here:
        actions["Replay"] = partial(console.go, "replay", id=identity)
    if execution["status"] in OPEN or not console.may("execution:replay", execution["namespace"]):
        return actions
    if is_started_here:
        actions["Run again"] = partial(_confirm_again, console, execution)
    if is_started_here and takes_change(execution):
        actions["Run with changes"] = partial(console.go, "again", id=identity)
    if execution.get("outcome") in ("failed", "missed") and not is_handled(work):
        actions["Mark as done"] = partial(_confirm_done, console, identity)
    return actions


def _cancel_effect(steps: RunSteps | None) -> str:
    if steps is None:
        return (
            "The run will end as cancelled. Anything that its target has already done is not "
            "undone."
        )
    if steps.workflow.get("cleanup_timeout") and not steps.run.get("cleaning_up"):
        return "Unfinished steps are cancelled. Cleanup steps and compensations still run."
    return "Unfinished steps are cancelled. Nothing is undone."


def _cancel_button(
    console: Console, execution: types.ExecutionDetail, label: str, effect: str
) -> None:
    if console.may("execution:cancel", execution["namespace"]):
        cancel = partial(_cancel, console, execution["id"])
        confirm_button(label, execution["id"], effect, cancel, ":material/stop_circle:")


def _cancel(console: Console, identity: str) -> None:
    console.submit(
        f"cancel_{identity}",
        lambda key: console.client.executions.cancel(identity, idempotency_key=key),
        "Run cancelled",
    )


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
