"""Adds a notice to each job that log level 8 no longer starts, or skips a step of, in some case."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from typing import Any, Final

from engine.model.kinds.trigger import job_of_trigger
from engine.model.workflows.workflow import AdjacentStep, IncomingEdges, bypasses
from engine.state.state import State

GUARDED_STEP: Final = "guarded_step"
FILES_WAIT: Final = "files_wait"


def note_stricter_starts(state: State) -> None:
    """Find the jobs that relied on starts which are now held back. No job is changed."""
    started_by_files = {
        job_of_trigger(trigger)
        for trigger in state.resources.values()
        if trigger.kind == "trigger" and trigger.body.get("files")
        if trigger.body.get("enabled", True)
    }
    for job in state.jobs.values():
        if not job.enabled and f"{job.namespace}/{job.name}" in started_by_files:
            state.add_upgrade_notice(job, FILES_WAIT)
        target = job.spec.target
        if job.spec.is_workflow and target and _ignored_a_condition(target.options):
            state.add_upgrade_notice(job, GUARDED_STEP)


def _ignored_a_condition(workflow: Mapping[str, Any]) -> bool:
    """Return whether a step could start although its `true` or `false` edge was not taken.

    It reads the stored options, because validating them depends on a node's extensions.
    """
    before = defaultdict[str, list[AdjacentStep]](list)
    for edge in workflow.get("edges", ()):
        source = AdjacentStep(edge["source_node"], edge.get("condition", "success"))
        before[edge["target_node"]].append(source)
    for name, edges in before.items():
        join = workflow["nodes"][name].get("condition", "all_success")
        for guard in (edge for edge in edges if edge.is_branch and join != "any_success"):
            others = (edge for edge in edges if edge != guard)
            if join != "all_success" or not all(_excludes(before, guard, edge) for edge in others):
                return True
    return False


def _excludes(before: IncomingEdges, first: AdjacentStep, second: AdjacentStep) -> bool:
    """Return whether two edges lie on opposite branches of a condition."""
    return bool(bypasses(before, first, second) and bypasses(before, second, first))
