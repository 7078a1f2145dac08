"""Form that marks a step of a workflow run as done, or skips it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from engine.model.workflows.step_output import parse_output, text_output
from pages.workflows.states import FAILED, OPEN

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

_UNFINISHED: Final = ("ready", "running", "waiting", "cancelled", *FAILED)


def mark_step_form(
    console: Console, workflow: types.Workflow, run: types.WorkflowRun, name: str
) -> None:
    """Offer to continue a run past a step, if the step and the user's permissions allow it."""
    if not _can_mark(console, workflow, run, name):
        return
    step, identity = (workflow["id"], run["id"], name), f"mark_{run['id']}_{name}"
    is_open = run["status"] in OPEN
    with (
        st.expander("Mark as done or skip", type="compact"),
        st.form(identity, border=False, enter_to_submit=False),
    ):
        effect = "The step is stopped, and the run" if is_open else "A new run"
        st.caption(f"{effect} continues with the steps after it.")
        note = st.text_input("Note for the audit log", max_chars=500).strip()
        output = st.text_input("Output, if done", placeholder="Optional JSON or text")
        force = not is_open and st.checkbox("Force, even if this repeats other steps")
        buttons = st.container(horizontal=True)
        is_done = buttons.form_submit_button(
            "Mark step as done", key=subject_key("mark_step", step, is_open)
        )
        is_skipped = buttons.form_submit_button(
            "Skip step", key=subject_key("skip_step", step, is_open)
        )
        if not (is_skipped or is_done):
            return
        if not note:
            st.error("Enter a note that gives the reason.")
            return

    def send(key: str) -> types.WorkflowRun:
        calls = console.client.workflows
        if not is_done:
            return calls.skip_step(*step, {"note": note, "force": force}, idempotency_key=key)
        value = parse_output(text_output(output))
        request: types.StepDone = {"note": note, "force": force, "output": value}
        return calls.mark_step_done(*step, request, idempotency_key=key)

    action = f"{identity}_{is_done}_{note}_{output}_{force}"
    if continued := console.carry_out(action, send, "Marked as done" if is_done else "Skipped"):
        console.go("execution", id=continued["id"], step=name)


def _can_mark(
    console: Console, workflow: types.Workflow, run: types.WorkflowRun, name: str
) -> bool:
    return (
        run["node_states"][name]["status"] in _UNFINISHED
        and workflow["nodes"].get(name, {}).get("type") not in ("approval", "condition")
        and not run.get("resumed_as")
        and console.may("execution:replay", run["namespace"])
        and console.may("execution:cancel", run["namespace"])
    )
