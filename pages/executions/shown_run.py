"""Reads what a run's page shows: the run, and for a workflow its steps and the selected one."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, cast

import streamlit as st

from app.client.errors import ApiError
from app.client.run_summary import is_workflow_run
from app.console.session import Console
from engine.model.workflows.workflow_document import as_workflow
from pages.workflows.states import is_approval_step, ordered_steps, step_needing_attention

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


@dataclass(frozen=True, slots=True)
class RunSteps:
    """The steps of a workflow's run.

    Attributes:
        current: the workflow as it is now.
        workflow: the workflow as the run used it, if that version can be read.
        selected: the name of the selected step.
        step_run: the run of the selected step or of one of its entries, if it can be read.
    """

    run: types.WorkflowRun
    current: types.Workflow
    workflow: types.Workflow
    selected: str
    step_run: types.ExecutionDetail | None


@dataclass(frozen=True, slots=True)
class ShownRun:
    """A run, and its steps if it is the run of a workflow that still exists."""

    execution: types.ExecutionDetail
    steps: RunSteps | None = None

    @property
    def stage(self) -> list[object]:
        """The values whose change makes the page out of date."""
        if self.steps is None:
            return [_stage_of(self.execution)]
        run, step_run = self.steps.run, self.steps.step_run
        steps = [(state["status"], state.get("items")) for state in run["node_states"].values()]
        statuses = self.execution["status"], run["status"]  # it can end between the two reads
        return [statuses, run.get("cleaning_up"), steps, step_run and _stage_of(step_run)]


def read_shown_run(console: Console, identity: str) -> ShownRun:
    """Return the run that the URL names. The run of a step stands for its workflow's run."""
    execution = console.client.executions.read(identity)
    if is_workflow_run(execution):
        return ShownRun(execution, _read_steps(console, execution, st.query_params.get("step", "")))
    part = execution.get("step_of")
    parent = read_run(console, part["run_id"]) if part else None
    if part and parent and (steps := _read_steps(console, parent, part["step"], execution)):
        return ShownRun(parent, steps)
    return ShownRun(execution)


def read_run(console: Console, identity: str | None) -> types.ExecutionDetail | None:
    """Return a related run, or None if it has expired or the user may not see it."""
    try:
        return console.client.executions.read(identity) if identity else None
    except ApiError:
        return None


def _read_steps(
    console: Console,
    execution: types.ExecutionDetail,
    selected: str,
    step_run: types.ExecutionDetail | None = None,
) -> RunSteps | None:
    try:
        current = console.client.workflows.read(execution["job_id"])
    except ApiError as error:
        if error.code != "NOT_FOUND" and not error.is_forbidden:
            raise
        return None
    run = console.client.workflows.read_run(current["id"], execution["id"])
    workflow = _version_of_run(console, current, run)
    if selected not in run["node_states"]:
        selected = _default_step(workflow, run)
    if step_run is None and selected:
        step_run = read_run(console, run["node_states"][selected].get("execution_id"))
    return RunSteps(run, current, workflow, selected, step_run)


def _version_of_run(
    console: Console, current: types.Workflow, run: types.WorkflowRun
) -> types.Workflow:
    used = run["workflow_version"]
    if used == current["version"]:
        return current
    try:
        job = console.client.jobs.read_version(current["id"], used)["config"]
    except ApiError:
        return current
    return cast("types.Workflow", {**current, **as_workflow(job), "version": used})


def _default_step(workflow: types.Workflow, run: types.WorkflowRun) -> str:
    """Return the step that needs attention, or else a running one, or else the first with a run.

    One approval is never swapped for another, because a refresh would then put the next approval's
    button under the user's pointer.
    """
    if name := step_needing_attention(workflow, run):
        if is_approval_step(workflow, name):
            name = st.session_state.setdefault(f"_approval_of_{run['id']}", name)
        return name
    states = run["node_states"]
    return min(
        (name for name in ordered_steps(workflow) if name in states),
        key=lambda name: (
            states[name]["status"] != "running",
            not states[name].get("execution_id"),
        ),
        default="",
    )


def _stage_of(execution: types.ExecutionDetail) -> tuple[str, int, int]:
    return execution["status"], execution["attempts"], len(execution.get("attempts_detail", []))
