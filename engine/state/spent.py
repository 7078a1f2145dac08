"""Detects jobs that are set to be deleted after their last run and have finished it."""

from __future__ import annotations

from typing import Final

from engine.core.clock import DAY_US
from engine.core.ids import Instant
from engine.model.jobs.job import AfterLastRun, Job
from engine.model.runs.backfill import BackfillState
from engine.state.health import loss_of
from engine.state.state import State
from engine.timing.parse import is_reboot

REPAIR_PERIOD_US: Final = 7 * DAY_US
"""How long a job is kept after a loss, so that a user can repeat the run."""


def is_spent(state: State, job: Job, at: Instant) -> bool:
    """Return whether a job is due for deletion: it ran, has no open run and will not fire again.

    A job stays while a recent loss can still be repaired, and while a repair or a backfill needs
    it. An `@reboot` job has no next fire time, but fires again at the next start.
    """
    return (
        job.spec.after_last_run is AfterLastRun.DELETE
        and job.enabled
        and job.id in state.last_runs
        and not ((loss := loss_of(state, job.id)) and at - loss.recorded_us < REPAIR_PERIOD_US)
        and state.next_us.get(job.id) is None
        and not is_reboot(job.spec.schedule)
        and not state.open_by_job.get(job.id)
        and not any(job.id in repair.queues for repair in state.work.repairs.values())
        and not any(
            backfill.job_id == job.id and backfill.state is BackfillState.RUNNING
            for backfill in state.backfills.values()
        )
    )
