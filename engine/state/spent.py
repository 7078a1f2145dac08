"""Detects jobs that are set to be deleted after their last run and have finished it."""

from __future__ import annotations

from engine.model.jobs.job import AfterLastRun, Job
from engine.model.runs.backfill import BackfillState
from engine.state.state import State
from engine.timing.parse import is_reboot


def is_spent(state: State, job: Job) -> bool:
    """Return whether a job is due for deletion: it ran, has no open run and will not fire again."""
    return (
        job.spec.after_last_run is AfterLastRun.DELETE
        and job.enabled
        and job.id in state.last_runs
        and state.next_us.get(job.id) is None
        and not is_reboot(job.spec.schedule)
        and not state.open_by_job.get(job.id)
        and not any(
            backfill.job_id == job.id and backfill.state is BackfillState.RUNNING
            for backfill in state.backfills.values()
        )
    )
