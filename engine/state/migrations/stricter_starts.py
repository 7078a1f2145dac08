"""Adds a notice to each job that log level 8 starts, or whose steps it starts, by other rules."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from typing import Any, Final

from msgspec import structs

from engine.model.jobs.job import Job
from engine.model.kinds.trigger import job_of_trigger
from engine.model.workflows.workflow import (
    AdjacentStep,
    IncomingEdges,
    bypasses,
    edges_to,
    fallbacks_in,
)
from engine.state.state import State

GUARDED_STEP: Final = "guarded_step"
FAILURE_BRANCH: Final = "failure_branch"
EVENTS_WAIT: Final = "events_wait"


def note_stricter_starts(state: State) -> None:
    """Find the jobs that relied on starts which are now held back."""
    if not state.has_explicit_defaults:  # after that, a disabled job is meant to be off
        _keep_triggered_jobs_running(state)
    for job in state.jobs.values():
        target = job.spec.target
        if job.spec.is_workflow and target:
            _note_joins(state, job, target.options)


def _keep_triggered_jobs_running(state: State) -> None:
    """Enable the disabled jobs that triggers start, unless that would start their schedules."""
    triggered = {
        job_of_trigger(trigger)
        for trigger in state.resources.values()
        if trigger.kind == "trigger" and trigger.body.get("enabled", True)
    }
    for key, job in state.jobs.items():
        if job.enabled or f"{job.namespace}/{job.name}" not in triggered:
            continue
        if job.spec.has_schedule:
            state.add_upgrade_notice(job, EVENTS_WAIT)
        else:
            state.jobs[key] = structs.replace(job, enabled=True)


def _note_joins(state: State, job: Job, workflow: Mapping[str, Any]) -> None:
    """Read the stored options, because validating them depends on a node's extensions."""
    before = defaultdict[str, list[AdjacentStep]](list)
    for edge in workflow.get("edges", ()):
        source = AdjacentStep(edge["source_node"], edge.get("condition", "success"))
        before[edge["target_node"]].append(source)
    joins = [
        (workflow["nodes"][name].get("condition", "all_success"), before[name]) for name in before
    ]
    joins = [(join, edges) for join, edges in joins if join != "any_success"]
    if any(_ignored_a_condition(before, join, edges) for join, edges in joins):
        state.add_upgrade_notice(job, GUARDED_STEP)
    if any(_depends_on_a_failure(before, join, edges) for join, edges in joins):
        state.add_upgrade_notice(job, FAILURE_BRANCH)


def _ignored_a_condition(before: IncomingEdges, join: str, edges: list[AdjacentStep]) -> bool:
    """Return whether a step could start although its `true` or `false` edge was not taken."""
    for guard in (edge for edge in edges if edge.is_branch):
        others = (edge for edge in edges if edge != guard)
        if join != "all_success" or not all(_excludes(before, guard, edge) for edge in others):
            return True
    return False


def _depends_on_a_failure(before: IncomingEdges, join: str, edges: list[AdjacentStep]) -> bool:
    """Return whether a `failure` edge meets another edge at a step, or was ignored there."""
    if any(edge.when == "failure" for edge in edges):
        return len(edges) > 1 or join != "all_success"
    if join != "all_success" or len(edges) == 1:
        return False
    required = {edge.node for edge in edges_to(before, edges) if edge.when == "success"}
    return any(required & fallbacks_in(before, [edge]) for edge in edges)


def _excludes(before: IncomingEdges, first: AdjacentStep, second: AdjacentStep) -> bool:
    """Return whether two edges lie on opposite branches of a condition."""
    return bool(bypasses(before, first, second) and bypasses(before, second, first))
