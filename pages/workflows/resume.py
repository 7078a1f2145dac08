"""The dialog that previews the resume of a workflow run, and starts it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import plain
from app.console.widgets.run_inputs import changed_inputs
from pages.workflows.prerequisites import show_missing_prerequisites

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

STEPS_SHOWN: Final = 12
_HEADINGS: Final = {"run": "Will run", "continue": "Will continue", "reuse": "Will be reused"}


def is_resumable(run: types.WorkflowRun) -> bool:
    """Return whether a run can be resumed once it has ended."""
    return run["status"] != "success" and not run.get("resumed_as")


def resume_button(console: Console, workflow: types.Workflow, run: types.WorkflowRun) -> None:
    """Show the button that opens the dialog."""
    ref, identity, version = workflow["id"], run["id"], workflow["version"]
    has_failed_step = any(state["status"] == "failed" for state in run["node_states"].values())
    label = "Resume from failed step" if has_failed_step else "Resume run"
    with st.popover(label, type="primary"):
        st.markdown(f"The new run uses the current version of the workflow, **version {version}**.")
        show_missing_prerequisites(console, workflow, is_folded=True)
        inputs = changed_inputs(workflow, key=identity, earlier=run["inputs"])
        request: types.Restart = {"inputs": inputs}
        risks = _preview(console, run, request)
        consent_key = subject_key("force_resume", identity, risks)
        may_repeat = risks is None or bool(risks)
        if may_repeat and st.checkbox("Resume even if this repeats work", key=consent_key):
            request["force"] = True
        if not st.button(
            "Resume now",
            type="primary",
            key=subject_key("resume_run", identity, version),
            disabled=bool(risks) and "force" not in request,
        ):
            return
    fresh = console.carry_out(
        f"restart_{identity}_{hash(str(request))}",
        lambda key: console.client.workflows.restart_run(
            ref, identity, request, idempotency_key=key
        ),
        "Resumed",
    )
    if fresh is not None:
        console.go("execution", id=fresh["id"])


def _preview(console: Console, run: types.WorkflowRun, request: types.Restart) -> list[str] | None:
    """Show what a resume would do, and return its risks; None if they are unknown."""
    try:
        preview = console.client.workflows.preview_resume(run["workflow_id"], run["id"], request)
    except ApiError as error:
        st.warning(f"The resume cannot be previewed: {plain(error.message)}")
        return None
    for action, heading in _HEADINGS.items():
        lines = [
            f"`{step['step']}` :gray[{plain(step['reason'])}]"
            for step in preview["steps"]
            if step["action"] == action
        ]
        if lines:
            st.markdown(f"**{heading}**\n{_bullets(lines)}")
    if risks := preview["risks"]:
        listed = _bullets([*map(plain, risks)])
        st.warning(f"**This may repeat work**\n{listed}", icon=":material/warning:")
    return risks


def _bullets(lines: list[str]) -> str:
    more = [f"and {len(lines) - STEPS_SHOWN:,} more"] if len(lines) > STEPS_SHOWN else []
    return "".join(f"\n- {line}" for line in lines[:STEPS_SHOWN] + more)
