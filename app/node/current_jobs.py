"""Provides the current job definitions in the form that the history export needs."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from engine.core.clock import Clock
from engine.core.ids import Instant, JobId
from engine.model.jobs.health import Health
from engine.model.jobs.job import Job
from engine.state.view import View


class CurrentJobs:
    """A view's jobs, their health and the times of their runs, for the history export."""

    def __init__(self, view: View, clock: Clock):
        self._view = view
        self._clock = clock
        self._run_states: dict[JobId, Health] = {}
        self._run_states_at = -1

    def __len__(self) -> int:
        return self._view.count_jobs()[0]

    @property
    def changes(self) -> int:
        """A counter that increases whenever a job changes in the cluster's state."""
        return self._view.changes

    def count_open_runs(self) -> int:
        return len(self._view.open_executions())

    def jobs(self) -> Sequence[Job]:
        """Return all jobs. The view caches the result until a job changes."""
        return self._view.jobs()

    def run_times(self, job: Job) -> tuple[Instant | None, Instant | None]:
        """Return a job's next fire time and its last one."""
        last = self._view.last_run(job.id)
        return self._view.next_run(job), last.scheduled_us if last else None

    def health_lookup(self) -> Callable[[Job], Health]:
        """Return a function that gives a job's current health."""
        return self._view.health_lookup(self._clock.now_us())

    def health_key(self) -> object:
        """Return the health that runs have caused, and the active pauses, which depend on time."""
        view, now = self._view, self._clock.now_us()
        if self._run_states_at != view.changes:
            self._run_states_at = view.changes
            running = {run.job_id for run in map(view.execution, view.flows()) if run}
            waiting = filter(view.pending_approvals, filter(None, map(view.job, running)))
            health_of = view.health_lookup(now)
            jobs = (*view.failing_jobs(now), *waiting)
            self._run_states = {job.id: health_of(job) for job in jobs}
        return self._run_states, {pause.id for pause in view.pauses() if pause.holds(now)}
