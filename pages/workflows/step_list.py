"""The list of a workflow run's steps, in which the user selects one."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain, status_color
from pages.executions.shown_run import RunSteps
from pages.workflows.states import (
    duration_of,
    is_approval_step,
    ordered_steps,
    step_needing_attention,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

LISTED_MAX: Final = 40
"""With more steps than this, the list is a field in which the user can search."""
_NOT_STARTED: Final = ("pending", "ready", "skipped")


def step_list(console: Console, steps: RunSteps) -> None:
    """Show each step with its status or duration."""
    run, states = steps.run, steps.run["node_states"]
    names = [name for name in ordered_steps(steps.workflow) if name in states]
    names += sorted(states.keys() - {*names})  # if the run's own version cannot be read
    if len(names) > LISTED_MAX:
        key = f"step_of_{run['id']}_{steps.selected}"
        st.selectbox(
            "Step",
            names,
            names.index(steps.selected),
            key=key,
            on_change=lambda: _select(run, st.session_state[key]),
        )
    else:
        with st.container(gap=None, key="run_steps"):
            for name in names:
                place = st.container(key="step_selected") if name == steps.selected else st
                place.button(
                    _label(name, states[name]),
                    key=f"select_step_{name}",
                    type="tertiary",
                    width="stretch",
                    on_click=_select,
                    args=(run, name),
                )
    waiting = step_needing_attention(steps.workflow, run)
    is_next = waiting != steps.selected and is_approval_step(steps.workflow, waiting)
    if is_next and states[waiting]["status"] == "waiting":
        label = f"Open the next approval: {plain(waiting)}"
        console.link(label, "execution", id=run["id"], step=waiting)


def _label(name: str, state: types.NodeState) -> str:
    status, items = state["status"], state.get("items")
    dot = ":gray[○]" if status in _NOT_STARTED else f":{status_color(status)}[●]"
    if items:
        note = f"{items['succeeded']:,} of {items['total']:,}"
    else:
        note = duration_of(state) if status == "success" else ""
    return f"{dot} {plain(name)} :gray[{note or status}]"


def _select(run: types.WorkflowRun, name: str) -> None:
    for of_other_log in ("attempt", "line"):
        st.query_params.pop(of_other_log, None)
    st.query_params.update(id=run["id"], step=name)
