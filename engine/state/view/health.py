"""Queries on the health of jobs. The argument `at` is the present time."""

from __future__ import annotations

from collections.abc import Callable

from engine.core.ids import Instant
from engine.model.jobs.health import Health, health_of
from engine.model.jobs.job import Job
from engine.model.pause import ScopeKind
from engine.state.view.schedules import ScheduleView


class HealthView(ScheduleView):
    def health(self, job: Job, at: Instant) -> Health:
        """Return a job's health."""
        return self._health(job, is_paused=self.pause_at(job, at) is not None)

    def health_lookup(self, at: Instant) -> Callable[[Job], Health]:
        """Return a faster form of `health` for many jobs, which reads the pauses only once."""
        scopes = {pause.scope for pause in self.pauses() if pause.holds(at)}
        paused_ids = {scope.value for scope in scopes if scope.kind is ScopeKind.JOB}
        groups = [scope for scope in scopes if scope.kind is not ScopeKind.JOB]

        def health(job: Job) -> Health:
            is_in_group = bool(groups) and any(scope.covers(job) for scope in groups)
            return self._health(job, is_paused=is_in_group or job.id in paused_ids)

        return health

    def failing_jobs(self, at: Instant) -> list[Job]:
        """Return the jobs whose health is `failing` or `missed`, in no particular order."""
        health, losses = self.health_lookup(at), self._state.work.losses
        return [
            job
            for job_id, last in self._state.last_runs.copy().items()
            if (last.failures or last.released_loss or job_id in losses)
            and (job := self.job(job_id))
            and health(job).is_failing
        ]

    def _health(self, job: Job, *, is_paused: bool) -> Health:
        awaits_approval = job.spec.is_workflow and bool(self.pending_approvals(job))
        last = self.last_run(job.id)
        return health_of(
            job, last, self.loss(job.id), is_paused=is_paused, awaits_approval=awaits_approval
        )
