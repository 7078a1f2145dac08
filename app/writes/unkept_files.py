"""Keeps a mark from discarding what the steps of a failed run have written to its folder."""

from __future__ import annotations

from engine.core.english import abridged_list
from engine.core.ids import ExecutionId
from engine.model.jobs.job import Job
from engine.state.view import View


def why_mark_loses_files(view: View, job: Job, run: ExecutionId) -> str:
    """Return why a whole run should not be marked as done, with the remedy, or else ""."""
    if not (steps := view.steps_with_unkept_files(job.id, run)):
        return ""
    return (
        f"the working folder would lack what {abridged_list(steps, 3)} wrote; mark the failed step "
        f"with chronosctl workflow mark-done {job.namespace}/{job.name} {run} STEP, or discard the "
        "changes with repair --mark-done --force"
    )
