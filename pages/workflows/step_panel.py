"""The selected step of a workflow run: its result, its own run, and the actions for it."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import TYPE_CHECKING

import streamlit as st

from app.client.run_summary import is_workflow_run
from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import clock, plain, status_badge
from pages.executions.run_actions import step_actions
from pages.executions.run_outcome import run_warnings
from pages.executions.shown_run import RunSteps
from pages.workflows.canvas.graph import detail_of
from pages.workflows.editor import edit_step_link
from pages.workflows.resume import is_resumable
from pages.workflows.states import FAILED, duration_of, is_approval_step, short_error
from pages.workflows.step_marks import mark_step_form
from pages.workflows.worker_results import worker_results

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def step_panel(
    console: Console, steps: RunSteps, show_run: Callable[[types.ExecutionDetail], None]
) -> None:
    """Show the selected step. `show_run` draws its run, if it has one."""
    workflow, run, name, step_run = steps.workflow, steps.run, steps.selected, steps.step_run
    state = run["node_states"].get(name)
    if state is None:
        st.caption("No step has started in this run.")
        return
    with st.container(key="workflow_step", gap="xsmall"):
        with st.container(horizontal=True, vertical_alignment="center"):
            badge = status_badge(state["status"])
            st.markdown(f"**{plain(name)}** &nbsp; {badge} {duration_of(state)}", width="stretch")
            if state["status"] in FAILED:
                failed_run = run["id"] if is_resumable(run) else ""
                edit_step_link(console, workflow, name, failed_run=failed_run)
            if step_run:
                step_actions(console, step_run)
        _result(console, steps, state)
        if state["status"] == "waiting":
            _approval_form(console, workflow, run, name)
        worker_results(console, run, name)
    if step_run and is_workflow_run(step_run):
        console.link("Open the run of that workflow", "execution", id=step_run["id"])
    elif step_run:
        run_warnings(step_run)
        show_run(step_run)
    # The output is expanded only if no log is shown above it.
    is_logged = step_run and not is_workflow_run(step_run) and not state.get("items")
    if state.get("output") is not None:
        with st.expander("Output for later steps", expanded=not is_logged, type="compact"):
            st.code(json.dumps(state["output"], indent=2, ensure_ascii=False), language="json")
    mark_step_form(console, workflow, run, name)


def _result(console: Console, steps: RunSteps, state: types.NodeState) -> None:
    """Show what a step does, and what the workflow recorded about it."""
    node = steps.workflow["nodes"].get(steps.selected, {})
    if is_approval_step(steps.workflow, steps.selected):
        st.markdown(plain(node.get("config", {}).get("message") or "Should the workflow continue?"))
    elif detail := detail_of(node):
        st.code(detail, language=None, wrap_lines=True)
    times = {"Continues": state.get("due_at")}
    if not steps.step_run:
        times = {"Started": state.get("started_at"), "Ended": state.get("ended_at"), **times}
    facts = [f"{label} {clock(time, console.zone)}" for label, time in times.items() if time]
    if items := state.get("items"):
        facts.append(f"Entries: {items['total']:,}, failed: {items['failed']:,}")
        if steps.step_run:
            facts.append(f"Below is the run of one entry, {steps.step_run['id']}")
    if facts:
        st.caption(" · ".join(facts))
    if state.get("note"):
        decision = "Skipped" if state["status"] == "skipped" else "Marked as done"
        st.info(f"{decision}: {plain(state['note'])}", icon=":material/edit_note:")
    error = short_error(state) or state.get("error", "")
    if error and f"{steps.selected}: {error}" not in steps.run["error"]:  # that is at the top
        st.markdown(f":red[{plain(error)}]")


def _approval_form(
    console: Console, workflow: types.Workflow, run: types.WorkflowRun, name: str
) -> None:
    if not is_approval_step(workflow, name) or not console.may(
        "workflow:approve", run["namespace"]
    ):
        return
    note = st.text_input("Note", key=f"note_{run['id']}_{name}")
    step = workflow["id"], run["id"], name
    buttons = st.container(horizontal=True)
    if buttons.button("Approve", type="primary", key=subject_key("approve_step", step)):
        console.submit(
            f"Approve_{run['id']}_{name}",
            lambda key: console.client.workflows.approve_step(
                *step, {"note": note}, idempotency_key=key
            ),
            "Done",
        )
    if buttons.button("Reject", key=subject_key("reject_step", step)):
        console.submit(
            f"Reject_{run['id']}_{name}",
            lambda key: console.client.workflows.reject_step(
                *step, {"note": note}, idempotency_key=key
            ),
            "Done",
        )
