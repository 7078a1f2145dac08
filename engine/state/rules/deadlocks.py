"""Resolves deadlocks between workflow runs by failing one waiting step of each."""

from __future__ import annotations

from collections.abc import Generator
from typing import Final

from engine.model.runs.execution import Status
from engine.model.workflows.workflow import StepStatus
from engine.state.deadlocks import Deadlock, find_deadlock, is_waiting_step
from engine.state.messages import Event
from engine.state.rules.endings import end_execution
from engine.state.rules.registry import Context
from engine.state.rules.steps import abandon_step
from engine.state.state import State

DEADLOCKS_MAX: Final = 20
"""Maximum number of deadlocks that one log entry resolves."""


def resolve_deadlocks(state: State, context: Context) -> Generator[Event]:
    """Fail waiting workflow steps until no deadlock is left."""
    for _ in range(DEADLOCKS_MAX):
        deadlock = find_deadlock(state)
        if deadlock is None:
            return
        yield from _fail_step(state, deadlock, context)


def _fail_step(state: State, deadlock: Deadlock, context: Context) -> Generator[Event]:
    """Fail the part of a step that has not started. Running fan-out entries continue."""
    run, node, error = deadlock
    yield from abandon_step(state, run, node, StepStatus.FAILED, error, context.at)
    for key in state.flows[run].executions:
        execution = state.executions[key]
        if is_waiting_step(execution) and execution.part and execution.part.node == node:
            job = state.dispatched_version(execution)
            yield end_execution(job, execution, Status.FAILED, error, context.at)
