"""Grid of a workflow's steps by its latest runs, in which every cell is a link."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from graphlib import TopologicalSorter
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final
from zoneinfo import ZoneInfo

import streamlit as st

from app.console.session import Console
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import clock, plain, status_badge
from app.console.widgets.layout import empty_state
from engine.core.english import counted
from pages.workflows.editor import PAGE
from pages.workflows.states import (
    COLORS,
    OPEN,
    duration_of,
    is_approval_step,
    seconds_of,
    short_error,
    step_needing_attention,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RUNS_SHOWN: Final = 30
STEPS_SHOWN: Final = 100
STATES_MAX: Final = 15_000
"""The number of step states to request. A very large workflow therefore shows fewer runs."""
ERROR_SHOWN: Final = 200
PACE_S: Final = 2.0
POLL_S: Final = 5.0
"""Refresh interval while a run is open, because delays and approvals cause no events."""
_UNREMARKABLE: Final = ("success", "reused", "skipped", "pending")
_VIEW: Final = Path(__file__).parent / "grid_view"

_grid = st.components.v2.component(
    "chronos_workflow_grid",
    html='<div class="frame"></div><ul class="legend" aria-label="Legend"></ul>',
    css=(_VIEW / "grid.css").read_text(encoding="utf-8"),
    js=(_VIEW / "grid.js").read_text(encoding="utf-8"),
)


@st.fragment(key="workflow_runs")
def runs_grid(console: Console, workflow: types.Workflow) -> None:
    """Show the result of a workflow's latest run and the grid, and keep both up to date."""
    named = {"q": workflow["name"], "namespace": workflow["namespace"]}
    redraw_on_changes("workflow_changes", pace_s=PACE_S, filters=named)
    limit = min(RUNS_SHOWN, max(1, STATES_MAX // len(workflow["nodes"])))
    page = console.client.workflows.list_runs(workflow["id"], limit=limit, steps=True).first()
    runs, zone = page["runs"], console.zone_of(workflow)
    if not runs:
        text = "Choose **Run** to start one, or open the **Graph** tab to see the steps."
        empty_state("No runs yet", text, key="workflow_runs")
        return
    _latest_run(console, workflow, runs)
    data = grid_data(workflow, runs, zone)
    clicked = _grid(
        data=data,
        key=f"grid_{workflow['id']}",
        on_go_change=lambda: None,
        on_poll_change=lambda: None,
    )
    if clicked.go:
        console.go(clicked.go["page"], **clicked.go["params"])
    note = f"Showing {len(runs)} of {counted(page['total'], 'run')}, {console.times_of(workflow)}."
    if len(workflow["nodes"]) > STEPS_SHOWN:
        note += f" Only {STEPS_SHOWN} steps are shown, including those that failed."
    st.caption(f"{note} Choose a square to open that step, or a bar to open the whole run.")


def _latest_run(
    console: Console, workflow: types.Workflow, runs: Sequence[types.WorkflowRun]
) -> None:
    """Show the status of the latest run that was not skipped, and the step that holds it up."""
    run = max(runs, key=lambda run: (run["status"] != "skipped", _start_of(run)))
    text = f"**Latest run** {status_badge(run['status'])}"
    if run["status"] != "success" and (name := step_needing_attention(workflow, run)):
        state = run["node_states"][name]
        error = plain(short_error(state)[:ERROR_SHOWN])
        outcome = "is waiting for approval" if state["status"] == "waiting" else f"failed: {error}"
        text += f" Step **{plain(name)}** {outcome}"
    else:
        text += f" {plain(run['error'][:ERROR_SHOWN]) or duration_of(run)}"
    with st.container(horizontal=True, vertical_alignment="center", key="beside_latest_run"):
        st.markdown(text, width="content")
        console.link("Open latest run", PAGE, id=workflow["id"], run=run["id"])
        if waiting := [
            other
            for other in runs
            if other is not run
            and any(
                state["status"] == "waiting" and is_approval_step(workflow, step)
                for step, state in other["node_states"].items()
            )
        ]:
            label = "Open the run that is waiting for approval"
            console.link(label, PAGE, id=workflow["id"], run=waiting[-1]["id"])


def grid_data(
    workflow: types.Workflow, listed: Sequence[types.WorkflowRun], zone: str
) -> dict[str, Any]:
    """Return what the grid draws: a column for each run, oldest first, and a row for each step."""
    runs = sorted(listed, key=lambda run: (_scheduled_time(run), _start_of(run)))
    resumed = {run["replay_of"] for run in runs}
    longest = max(seconds_of(run) or 0 for run in runs) or 1
    columns = [
        {
            "status": run["status"],
            "label": _label(
                f"Run of {clock(run['scheduled_time'], zone)}",
                run["status"],
                duration_of(run),
                "resumed later" if run["id"] in resumed else "",
            ),
            "time": f"{_scheduled_time(run).astimezone(ZoneInfo(zone)):%-d %b %H:%M}",
            "height": (seconds_of(run) or 0) / longest,
            "page": PAGE,
            "params": {"id": workflow["id"], "run": run["id"]},
        }
        for run in runs
    ]
    rows = [
        {
            "name": workflow["nodes"][name].get("name") or name,
            "cells": [_cell(run, name, zone) for run in runs],
        }
        for name in _step_names(workflow, runs)
    ]
    poll_ms = POLL_S * 1000 if any(run["status"] in OPEN for run in runs) else 0
    return {"columns": columns, "rows": rows, "colors": COLORS, "poll_ms": poll_ms}


def _step_names(workflow: types.Workflow, runs: Sequence[types.WorkflowRun]) -> list[str]:
    """Return the steps to show, in the order in which they run. Compensations come last."""
    nodes = workflow["nodes"]
    sorter = TopologicalSorter[str](dict.fromkeys(nodes, ()))
    for edge in workflow["edges"]:
        sorter.add(edge["target_node"], edge["source_node"])
    names = sorted(sorter.static_order(), key=lambda name: bool(nodes[name].get("compensates")))
    notable = {
        name
        for run in runs
        for name, state in run.get("node_states", {}).items()
        if state["status"] not in _UNREMARKABLE
    }
    shown = set(sorted(names, key=lambda name: name not in notable)[:STEPS_SHOWN])
    return [name for name in names if name in shown]


def _cell(run: types.WorkflowRun, name: str, zone: str) -> dict[str, Any] | None:
    """Return a step's cell. It links to the step's own run if there is exactly one."""
    state = run.get("node_states", {}).get(name)
    if state is None:
        return None
    items = state.get("items")
    label = _label(
        f"{name} in the run of {clock(run['scheduled_time'], zone)}",
        state["status"],
        f"{items['succeeded']:,} of {items['total']:,} succeeded" if items else "",
        duration_of(state),
        state.get("error", "")[:ERROR_SHOWN],
    )
    page, params = PAGE, {"id": run["workflow_id"], "run": run["id"], "step": name}
    if state.get("execution_id") and not items:
        page, params = "execution", {"id": state["execution_id"]}
    return {"status": state["status"], "label": label, "page": page, "params": params}


def _scheduled_time(run: types.WorkflowRun) -> datetime:
    return datetime.fromisoformat(run["scheduled_time"])


def _start_of(run: types.WorkflowRun) -> datetime:
    return datetime.fromisoformat(run["started_at"] or run["scheduled_time"])


def _label(subject: str, *details: str) -> str:
    return f"{subject}: {', '.join(filter(None, details))}"
