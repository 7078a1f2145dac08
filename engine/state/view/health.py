"""Queries on the health of jobs. The argument `at` is the present time."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from engine.core.clock import MINUTE_US
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.model.jobs.health import Health, health_of
from engine.model.jobs.job import Job
from engine.model.pause import ScopeKind
from engine.model.runs.execution import Execution
from engine.state.machines import autoscalers_of
from engine.state.view.schedules import ScheduleView

WORKER_WAIT_US: Final = 5 * MINUTE_US
"""How long a run may wait for a worker while its job counts as healthy."""


class HealthView(ScheduleView):
    def health(self, job: Job, at: Instant) -> Health:
        """Return a job's health."""
        return self._health(job, at, is_paused=self.pause_at(job, at) is not None)

    def health_lookup(self, at: Instant) -> Callable[[Job], Health]:
        """Return a faster form of `health` for many jobs, which reads the pauses only once."""
        scopes = {pause.scope for pause in self.pauses() if pause.holds(at)}
        paused_ids = {scope.value for scope in scopes if scope.kind is ScopeKind.JOB}
        groups = [scope for scope in scopes if scope.kind is not ScopeKind.JOB]

        def health(job: Job) -> Health:
            is_in_group = bool(groups) and any(scope.covers(job) for scope in groups)
            return self._health(job, at, is_paused=is_in_group or job.id in paused_ids)

        return health

    def failing_jobs(self, at: Instant) -> list[Job]:
        """Return the jobs whose health is `failing` or `missed`, in no particular order."""
        health, losses = self.health_lookup(at), self._state.work.losses
        ids = {
            job_id: None
            for job_id, last in self._state.last_runs.copy().items()
            if last.failures or last.released_loss or job_id in losses
        }
        if self._state.workers.waiting:
            ids |= dict.fromkeys(self._state.open_by_job.copy())
        return [job for job in map(self.job, ids) if job and health(job).is_failing]

    def stalled_run(self, job: Job, at: Instant) -> Execution | None:
        """Return a run of the job that has waited too long for a worker, if there is one."""
        runs = self.open_executions(job.id) if self._state.workers.waiting else ()
        late = [run for run in runs if run.wants and at - run.due_us > WORKER_WAIT_US]
        for scaler in autoscalers_of(self._state, job) if late else ():
            allowed_us = sum(parse_duration(text or "0s") for text in (scaler.wait, scaler.startup))
            late = [run for run in late if at - run.due_us > allowed_us]
        return next(iter(late), None)

    def _health(self, job: Job, at: Instant, *, is_paused: bool) -> Health:
        awaits_approval = job.spec.is_workflow and bool(self.pending_approvals(job))
        last = self.last_run(job.id)
        health = health_of(
            job, last, self.loss(job.id), is_paused=is_paused, awaits_approval=awaits_approval
        )
        is_stalled = self._state.workers.waiting and self.stalled_run(job, at)
        return Health.MISSED if is_stalled and health is Health.HEALTHY else health
