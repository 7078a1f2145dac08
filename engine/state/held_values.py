"""Counts the bytes of the values that open runs hold, by namespace.

No rule reads the counts. They are for the node's memory budget, and are rebuilt from a snapshot.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import msgspec

from engine.core.ids import ExecutionId
from engine.model.runs.execution import Execution

if TYPE_CHECKING:
    from engine.state.state import State


def size_of(*values: object) -> int:
    """Return the size of some values in a snapshot."""
    return sum(len(msgspec.json.encode(value, enc_hook=str)) for value in values if value)


def charge(state: State, run: ExecutionId, part: str, size: int) -> None:
    """Set the size of one part of an open run's values."""
    if run not in state.held_by_run:
        if not size or run not in state.executions:
            return
        job = state.jobs.get(state.lineage(state.executions[run])[-1].job_id)
        state.held_by_run[run] = job.namespace if job else "", {}
    namespace, parts = state.held_by_run[run]
    _add(state, namespace, size - parts.get(part, 0))
    parts[part] = size


def charge_run(state: State, run: Execution) -> None:
    """Count a run's inputs, events and evaluated request."""
    charge(state, run.id, "run", size_of(run.context, run.change, run.overrides))


def charge_flow(state: State, run: ExecutionId) -> None:
    """Count all values of a workflow run. The rules then count each change."""
    flow = state.flows[run]
    charge(state, run, "flow", size_of(flow.inputs, flow.known, flow.known_entries, flow.sub_runs))
    charge(state, run, "outputs", flow.kept)
    for node, items in flow.items.items():
        charge(state, run, f"items {node}", size_of(items.values))


def release(state: State, run: ExecutionId) -> None:
    """Stop counting a run that has ended."""
    namespace, parts = state.held_by_run.pop(run)
    _add(state, namespace, -sum(parts.values()))


def recount_values(state: State) -> None:
    """Count the values in a state that was read from a snapshot."""
    for run in state.executions.values():
        charge_run(state, run)
    for key in state.flows:
        charge_flow(state, key)


def _add(state: State, namespace: str, size: int) -> None:
    state.held[namespace] = state.held.get(namespace, 0) + size
    if not state.held[namespace]:
        del state.held[namespace]
