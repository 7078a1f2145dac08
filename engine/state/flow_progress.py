"""A copy of the progress of an open workflow run, for readers of the state."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, NamedTuple

from engine.core.ids import ExecutionId, Instant
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution, Status
from engine.model.workflows.checkpoint import StepMark
from engine.model.workflows.workflow import Step
from engine.state.flows import Abort, Flow, Items
from engine.state.state import State


class Progress(NamedTuple):
    """A read-only snapshot of a workflow run's progress.

    The collections inside `items` are shared with the live state, so callers must not retain them.
    """

    run: Execution
    workflow: Job
    inputs: dict[str, Any]
    steps: dict[str, Step]
    ready: tuple[str, ...]
    waits: dict[str, Instant]
    items: dict[str, Items]
    is_over: bool
    scheduled_us: Instant
    abort: Abort | None
    marks: dict[str, StepMark]


def progress_of(state: State, run: ExecutionId) -> Progress | None:
    """Return a snapshot of a workflow run's progress, or None if no such run is open."""
    execution = state.executions.get(run)
    if execution is None or not (workflow := state.dispatched_version(execution)).spec.is_workflow:
        return None
    flow = state.flows.get(run) or Flow()
    is_running = execution.status is Status.RUNNING
    return Progress(
        run=execution,
        workflow=workflow,
        inputs=flow.inputs | execution.full_context.inputs,
        steps=flow.steps.copy(),
        ready=tuple(flow.ready) if is_running else (),
        waits=flow.waits.copy() if is_running else {},
        items={name: replace(items) for name, items in flow.items.items()},
        is_over=is_running and not flow.open,
        scheduled_us=flow.scheduled_us or execution.scheduled_us,
        abort=flow.abort if is_running else None,
        marks=flow.marks.copy(),
    )
