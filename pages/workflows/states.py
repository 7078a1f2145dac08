"""Colours, durations and other facts about workflow runs and steps, shared by their views."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from graphlib import TopologicalSorter
from typing import TYPE_CHECKING, Final

from analytics.charts.colors import STATUS_COLOR
from analytics.charts.units import milliseconds
from engine.core.clock import HOUR_S

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

OPEN: Final = ("pending", "running")
COLORS: Final = {
    **STATUS_COLOR,
    "ready": STATUS_COLOR["pending"],
    "waiting": STATUS_COLOR["unknown"],
    "reused": STATUS_COLOR["success"],
}
FAILED: Final = ("failed", "unknown")


def seconds_of(state: types.WorkflowRun | types.NodeState) -> float | None:
    """Return how many seconds a run or step took, or None unless it started and ended."""
    started, ended = state.get("started_at"), state.get("ended_at")
    if not started or not ended:
        return None
    return (datetime.fromisoformat(ended) - datetime.fromisoformat(started)).total_seconds()


def duration_of(state: types.WorkflowRun | types.NodeState) -> str:
    """Format how long a run or step took. Return "" if it has not ended or took no time."""
    seconds = seconds_of(state)
    if not seconds:
        return ""
    return milliseconds(seconds * 1000) if seconds < 2 * HOUR_S else f"{seconds / HOUR_S:.1f} h"


def short_error(state: types.NodeState) -> str:
    """Return why a step failed, without the count of its attempts, or "" if it did not fail.

    >>> short_error({"status": "failed", "error": "3 attempts failed, the last with: HTTP 503"})
    'HTTP 503'
    """
    error = state.get("error", "") if state["status"] in FAILED else ""
    return error.partition("the last with: ")[2] or error


def step_needing_attention(workflow: types.Workflow, run: types.WorkflowRun) -> str:
    """Return the first step that waits for approval, or else that failed first, or else ""."""
    states = run.get("node_states", {})
    for name, state in states.items():
        if state["status"] == "waiting" and is_approval_step(workflow, name):
            return name
    return first_failed_step(states)


def first_failed_step(states: Mapping[str, types.NodeState]) -> str:
    """Return the step that failed first, preferring one without a fallback, or "" if none did."""
    failed = [name for name, state in states.items() if state["status"] in FAILED]
    unrecovered = [name for name in failed if not states[name].get("is_recovered")]
    return min(
        unrecovered or failed, key=lambda name: states[name].get("ended_at") or "", default=""
    )


def ordered_steps(workflow: types.Workflow) -> list[str]:
    """Return a workflow's steps in the order in which they run. Compensations come last."""
    nodes = workflow["nodes"]
    sorter = TopologicalSorter[str](dict.fromkeys(nodes, ()))
    for edge in workflow["edges"]:
        sorter.add(edge["target_node"], edge["source_node"])
    return sorted(sorter.static_order(), key=lambda name: bool(nodes[name].get("compensates")))


def is_approval_step(workflow: types.Workflow, name: str) -> bool:
    """Return whether a workflow has an approval step of this name."""
    return workflow["nodes"].get(name, {}).get("type") == "approval"
