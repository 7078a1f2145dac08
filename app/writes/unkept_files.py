"""Keeps a mark from discarding what the steps of a failed run have written to its folder."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from engine.core.english import abridged_list
from engine.core.ids import ExecutionId
from engine.model.jobs.job import Job
from engine.model.workflows.workflow import graph_of, jobs_within
from engine.state.view import View


def why_mark_loses_files(view: View, job: Job, run: ExecutionId) -> str:
    """Return why a whole run should not be marked as done, with the remedy, or else ""."""
    if not job.spec.is_workflow:
        return ""
    losses = [
        *_losses(view, job, run),
        *losses_in_sub_workflows(view, job, run, graph_of(job).nodes),
    ]
    return f"{losses[0]}, or discard the changes with repair --mark-done --force" if losses else ""


def losses_in_sub_workflows(
    view: View, workflow: Job, run: ExecutionId, steps: Iterable[str]
) -> Iterator[str]:
    """Yield what the failed sub-workflows of some steps would lose by a mark, with the remedy."""
    for step in steps if view.has_working_folders else ():
        for inner in jobs_within(workflow, step, view.job):
            for inner_run in view.failed_runs_within(inner.id, run):
                yield from _losses(view, inner, inner_run)


def _losses(view: View, job: Job, run: ExecutionId) -> Iterator[str]:
    if steps := view.steps_with_unkept_files(job.id, run):
        name = f"{job.namespace}/{job.name}"
        yield (
            f"the working folder of {name} would lack what {abridged_list(steps, 3)} wrote; mark "
            f"its failed step with chronosctl workflow mark-done {name} {run} STEP"
        )
