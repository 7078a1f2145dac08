"""Jobs that want to be gone after their last run, once that is over."""

from __future__ import annotations

from engine.model.backfill import BackfillState
from engine.model.job import AfterLastRun, Job
from engine.state.state import State
from engine.timing.parse import is_reboot


def is_spent(state: State, job: Job) -> bool:
    """Whether a job ran, will not fire again, has nothing open, and is to be deleted then."""
    return (
        job.spec.after_last_run is AfterLastRun.DELETE
        and job.enabled
        and job.id in state.last_runs
        and state.next_us.get(job.id) is None
        and not is_reboot(job.spec.schedule)
        and not state.open_by_job.get(job.id)
        and not any(
            one.job_id == job.id and one.state is BackfillState.RUNNING
            for one in state.backfills.values()
        )
    )
