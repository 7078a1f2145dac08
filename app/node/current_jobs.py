"""Provides the current job definitions in the form that the history export needs."""

from __future__ import annotations

from collections.abc import Sequence

from engine.core.ids import Instant
from engine.model.jobs.job import Job
from engine.state.view import View


class CurrentJobs:
    """A view's jobs and the times of their runs, for the history export."""

    def __init__(self, view: View):
        self._view = view

    def __len__(self) -> int:
        return self._view.count_jobs()[0]

    @property
    def changes(self) -> int:
        """A counter that increases whenever a job changes in the cluster's state."""
        return self._view.changes

    def jobs(self) -> Sequence[Job]:
        """Return all jobs. The view caches the result until a job changes."""
        return self._view.jobs()

    def run_times(self, job: Job) -> tuple[Instant | None, Instant | None]:
        """Return a job's next fire time and its last one."""
        last = self._view.last_run(job.id)
        return self._view.next_run(job), last.scheduled_us if last else None
