"""Refuses a workflow in which Chronos would have to guess what a step after a failure does."""

from __future__ import annotations

from typing import Final

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import Job, JobSpec
from engine.model.workflows.failure_handlers import recovering_conditions, undeclared_fallbacks
from engine.model.workflows.repeats import undeclared_cleanups
from engine.model.workflows.workflow import graph_of, graph_of_target
from engine.state.view import View

_CLEANUP: Final = (
    "the step runs after a failure, so a retry must know which earlier steps it undoes"
)
_CLEANUP_HINT: Final = "set undoes: STEP, or undoes: [] if it undoes nothing"
_FALLBACK: Final = (
    "the step runs if {0} fails, and leads on to the work after {0}, so the run must know whether "
    "it makes up for that failure"
)
_FALLBACK_HINT: Final = (
    "set recovers: true on the first step that does the work of a fallback, or recovers: false on "
    "this one to fail the run"
)
_CONDITION: Final = "a condition does no work, so it cannot make up for a failure"
_CONDITION_HINT: Final = "move recovers to the step that follows it"


def check_failure_handlers(view: View, spec: JobSpec, stored: Job | None) -> None:
    """Require `recovers` where a handler's branch merges again, and `undoes` with retries."""
    if not (spec.is_workflow and spec.target and view.rules().has_declared_handlers):
        return
    graph = graph_of_target(spec.target)
    # The upgrade has given `recovers` to every handler of a stored workflow, and it may stay.
    earlier = graph_of(stored).nodes if stored and stored.spec.is_workflow else {}
    kept = {
        name
        for name, node in graph.nodes.items()
        if node.recovers and name in earlier and earlier[name].recovers == node.recovers
    }
    nodes = f"dispatch.{spec.protocol}.nodes"
    problems = [
        Problem(f"{nodes}.{step}.recovers", _FALLBACK.format(failed), _FALLBACK_HINT)
        for step, failed in undeclared_fallbacks(graph).items()
        if step not in kept
    ]
    problems += [
        Problem(f"{nodes}.{step}.recovers", _CONDITION, _CONDITION_HINT)
        for step in sorted(recovering_conditions(graph) - kept)
    ]
    if spec.retry_policy.max_attempts > 1:
        problems += [
            Problem(f"{nodes}.{step}.undoes", _CLEANUP, _CLEANUP_HINT)
            for step in undeclared_cleanups(graph)
        ]
    InvalidDocument.raise_if_any(problems)
