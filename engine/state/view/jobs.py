"""Queries on jobs, their versions and the references between them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import islice
from typing import Any

from engine.core.ids import Instant, JobId
from engine.core.version import LEVEL
from engine.model.jobs.canary import Canary
from engine.model.jobs.coverage import needed_times
from engine.model.jobs.job import AfterLastRun, Job
from engine.model.runs.context import RunContext
from engine.model.workflows.workflow import step_job
from engine.state.dependencies import check_dependencies
from engine.state.levels import rules_at
from engine.state.referrers import blocking_uses
from engine.state.spent import is_spent
from engine.state.view.position import BaseView
from engine.timing.parse import is_reboot
from engine.timing.schedule import Span


def _namespace_and_name(job: Job) -> tuple[str, str]:
    spec = job.spec
    return spec.namespace, spec.name


def name_key(job: Job) -> tuple[str, str, str]:
    """Return the key that sorts jobs by name, then namespace, then id."""
    spec = job.spec
    return spec.name, spec.namespace, job.id


class JobView(BaseView):
    _sorted: dict[Callable[[Job], Any], tuple[Job, ...]]
    _self_deleting_jobs: tuple[Job, ...] | None

    def job(self, ref: str) -> Job | None:
        """Return a job by its id or its `namespace/name`, or None."""
        job = self._state.jobs.get(ref)  # one lookup needs no lock; every attempt does this
        if job is not None:
            return job
        if "/" not in ref:
            workflow, _, step = ref.partition(".")
            job = self._state.jobs.get(workflow) if step else None
            return step_job(job, step) if job else None
        with self._lock:
            state = self._state
            namespace, _, name = ref.partition("/")
            names = state.by_name.get(namespace, {})
            if name not in names:
                workflow, _, step = name.rpartition(".")
                job = state.jobs.get(names.get(workflow, ""))
                return step_job(job, step) if job else None
            return state.jobs[names[name]]

    def jobs(self) -> Sequence[Job]:
        """Return all jobs, sorted by namespace and name."""
        return self._jobs_by(_namespace_and_name)

    def jobs_by_name(self) -> Sequence[Job]:
        """Return all jobs, sorted by `name_key`."""
        return self._jobs_by(name_key)

    def _jobs_by(self, key: Callable[[Job], Any]) -> Sequence[Job]:
        sorted_jobs = self._sorted.get(key)
        if sorted_jobs is not None:
            return sorted_jobs
        edition, jobs = self._job_changes, list(self._state.jobs.values())
        # Sort outside the lock: a million jobs take a second, which would block log entries.
        jobs.sort(key=key)
        sorted_jobs = tuple(jobs)
        with self._lock:
            if self._job_changes == edition:
                self._sorted[key] = sorted_jobs
        return sorted_jobs

    def oldest_jobs(self, most: int | None = None) -> list[Job]:
        """Return up to `most` jobs, or all of them, in the order of their creation."""
        with self._lock:
            return list(islice(self._state.jobs.values(), most))

    def count_jobs(self) -> tuple[int, int]:
        """Return the total number of jobs and the number of enabled jobs."""
        jobs = list(self._state.jobs.values())
        return len(jobs), sum(job.enabled for job in jobs)

    def canary(self, job_id: JobId) -> Canary | None:
        """Return a job's canary, or None if it has none."""
        return self._state.canaries.get(job_id)

    def canaries(self) -> dict[JobId, Canary]:
        """Return all canaries, by job id."""
        with self._lock:
            return dict(self._state.canaries)

    def requested_version(self, job: Job, version: int = 0) -> Job:
        """Return a job's canary version if `version` selects it, else its stable version."""
        with self._lock:
            return self._state.requested_version(job, version)

    def version_for_next_run(self, job: Job, ahead: int) -> Job:
        """Return the job version for its next run, or for the run after `ahead` more."""
        with self._lock:
            return self._state.version_for_next_run(job, ahead)

    def reboot_jobs(self) -> tuple[JobId, ...]:
        """Return the ids of the enabled jobs with the schedule `@reboot`. This scans all jobs."""
        jobs = list(self._state.jobs.values())
        return tuple(job.id for job in jobs if job.enabled and is_reboot(job.spec.schedule))

    def spent_jobs(self, at: Instant) -> list[Job]:
        """Return the jobs that are set to be deleted after their last run and have finished it."""
        candidates = self._self_deleting_jobs
        if candidates is None:
            edition, jobs = self._job_changes, list(self._state.jobs.values())
            candidates = tuple(
                job for job in jobs if job.spec.after_last_run is AfterLastRun.DELETE
            )
            with self._lock:
                if self._job_changes == edition:
                    self._self_deleting_jobs = candidates
        with self._lock:
            state = self._state
            return [job for job in candidates if job.id in state.jobs and is_spent(state, job, at)]

    def unmet_dependencies(self, job: Job, fire_us: Instant) -> str:
        """Return why a job's dependencies already rule out a fire time, or "" if they do not."""
        with self._lock:
            run = RunContext(fire_us=fire_us, needs=self.period_needs(job, fire_us))
            return check_dependencies(self._state, job, run).reason

    def period_needs(
        self, job: Job, fire_us: Instant, original_us: Instant = 0
    ) -> dict[JobId, Span]:
        """Return the fire times of each upstream job that make up the period of a fire time."""
        return {
            upstream.id: times
            for upstream in filter(None, map(self.job, job.spec.depends_on))
            if (times := needed_times(job, fire_us, original_us, upstream))
        }

    def waited_for_by(self, job_id: JobId) -> list[Job]:
        """Return the jobs that depend on a job."""
        if not self._state.awaited.users:
            return []
        with self._lock:
            users = self._state.awaited.users.get(job_id, ())
            return [self._state.jobs[user] for user in users]

    def is_referenced(self, job: Job) -> bool:
        """Return whether a dependency, a workflow step or a trigger refers to a job."""
        with self._lock:
            return any(blocking_uses(self._state, job, rules_at(LEVEL)))
