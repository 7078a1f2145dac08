"""Jobs: made, edited, switched, deleted."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import groupby
from operator import attrgetter
from typing import Final

from engine.core.ids import Instant, JobId
from engine.core.value import Record
from engine.guard.delegation import is_job_takeover, job_delegations
from engine.guard.need import Known, Need, of_kind, of_target, on_job
from engine.model.canary import CanaryRule
from engine.model.job import Document, Job, JobSpec
from engine.model.targets import is_login
from engine.state.features import BY_GENERATION, needed_by
from engine.state.messages import Command, Event
from engine.state.messages.executions import Skip
from engine.state.reading import Reading, of_job


class NewJob(Record, frozen=True, kw_only=True):
    """One job of a `CreateJobs`; `next_us` is its first fire time, if it is enabled.

    `by_calendar` is the version of the calendar by which that was computed, 0 without one.
    `generation` is that of the same job in other regions. `ping_key` is as in `Job`.
    """

    id: JobId
    spec: JobSpec
    enabled: bool
    next_us: Instant | None
    by_calendar: int = 0
    generation: int = 1
    ping_key: str = ""


SHARED: Final = (3, "jobs that several regions share")
PING_KEYS: Final = (4, "random ping URLs")
_FIELDS: Final = attrgetter(
    *("enabled", "spec.namespace", "spec.tags"),
    *("spec.semaphores", "spec.secrets", "spec.report", "spec.connection", "spec.steps"),
    "spec.dependencies",
)


def _needs_of(job: NewJob) -> object:
    """All of a new job that says what it needs."""
    target = job.spec.target
    return *_FIELDS(job), target if job.spec.is_workflow else is_login(target)


class CreateJobs(Command, frozen=True, kw_only=True):
    """Create these jobs, all or none."""

    IS_TIMED = True

    jobs: tuple[NewJob, ...]

    @property
    def about(self) -> str:
        """As in `Command`."""
        return self.jobs[0].id if len(self.jobs) == 1 else f"{len(self.jobs)} jobs"

    def needed(self) -> tuple[int, str]:
        """As in `Command`: what the jobs' fields need."""
        if any(job.ping_key for job in self.jobs):
            return PING_KEYS
        if any(job.generation != 1 for job in self.jobs):
            return SHARED
        return max((needed_by(job.spec) for job in self.jobs), default=(0, ""))

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`: each job where it will be, and what it uses of others.

        Thousands that are alike need the same, which is said once.
        """
        for _, alike in groupby(self.jobs, _needs_of):
            job = next(alike)
            create = of_kind("job:create", job.spec)
            yield Need(create, job.spec.namespace, job.spec.tags)
            if job.enabled:
                yield Need("job:enable", job.spec.namespace, job.spec.tags, is_new=True)
            yield from of_target(job.spec)
            yield from job_delegations(job.spec, known)


class UpdateJob(Command, frozen=True, kw_only=True):
    """Replace a job's spec; refused when `if_version` names another version than the current.

    `superseded` has the fire times that are due and that nobody has decided: the edit does. With
    `is_exact` it is refused where others became due meanwhile, so that none is left out, and
    where `next_us` is no longer ahead, so that none is decided twice. `by_calendar` as in `NewJob`.
    With a `canary` the present version goes on beside the new one. `generation` is that of the same
    job in other regions; with 0 the edit counts it. A `ping_key` replaces that of the job.
    """

    ABOUT = "id"
    IS_TIMED = True
    MOVES_JOBS = True

    id: JobId
    spec: JobSpec
    enabled: bool
    next_us: Instant | None
    if_version: int | None = None
    comment: str = ""
    superseded: Skip | None = None
    is_exact: bool = False
    by_calendar: int = 0
    canary: CanaryRule | None = None
    generation: int = 0
    ping_key: str = ""

    def needed(self) -> tuple[int, str]:
        """As in `Command`: what the job's fields need."""
        if self.ping_key:
            return PING_KEYS
        if self.generation:
            return SHARED
        return (3, "canaries") if self.canary else needed_by(self.spec)

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`: also where the job moves to, its switch, and what it uses anew."""
        job, place, tags = known.job(self.id), self.spec.namespace, self.spec.tags
        yield from on_job("job:update", job)
        if job is not None and job.namespace != place:
            yield Need(of_kind("job:create", self.spec), place, tags)
        elif job is not None and (
            job.spec.tags != tags or job.spec.is_workflow != self.spec.is_workflow
        ):
            yield Need(of_kind("job:update", self.spec), place, tags)
        if job is not None and job.enabled != self.enabled:
            yield from on_job("job:enable" if self.enabled else "job:disable", job)
        if self.enabled and (job is None or job.spec != self.spec):
            yield Need("job:enable", place, tags, is_new=True)
        before = job.spec if job else None
        yield from of_target(self.spec, before)
        if is_job_takeover(self.spec, before):
            yield from job_delegations(self.spec, known)


class DeleteJob(Command, frozen=True, kw_only=True):
    """Forget a job and cancel what it has open; its history stays.

    `superseded` as in `UpdateJob`. With `if_spent` it is refused while the job can run again.
    `deleted_with` lists workflows that are deleted next, so their steps may still refer to the job.
    """

    ABOUT = "id"
    IS_TIMED = True
    MOVES_JOBS = True
    NEEDS = "job:delete"
    JOB = "id"

    id: JobId
    superseded: Skip | None = None
    is_exact: bool = False
    if_spent: bool = False
    deleted_with: tuple[JobId, ...] = ()


class EnableJob(Command, frozen=True, kw_only=True):
    """Let a job fire again, first at `next_us`.

    That was computed of the job's `generation`: refused at another, 0 stands for any.
    """

    ABOUT = "id"
    IS_TIMED = True
    MOVES_JOBS = True
    NEEDS = "job:enable"
    JOB = "id"

    id: JobId
    next_us: Instant | None
    is_exact: bool = False
    by_calendar: int = 0
    generation: int = 0

    def needed(self) -> tuple[int, str]:
        """As in `Command`: more where it names the generation."""
        return BY_GENERATION if self.generation else (0, "")


class DisableJob(Command, frozen=True, kw_only=True):
    """Stop a job from firing; an attempt under way goes on, and no other follows it.

    `superseded` as in `UpdateJob`.
    """

    ABOUT = "id"
    IS_TIMED = True
    MOVES_JOBS = True
    NEEDS = "job:disable"
    JOB = "id"

    id: JobId
    superseded: Skip | None = None
    is_exact: bool = False


class JobCreated(Event, frozen=True, kw_only=True):
    """A job exists; its first version."""

    KINDS = ("job_created",)
    LISTS_JOBS = True

    job: Job
    next_us: Instant | None

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        return reading.by_person("job_created", "") | of_job(self.job)


class JobUpdated(Event, frozen=True, kw_only=True):
    """A job has a new version, and had the one `before`.

    `former` is that one again, if open executions were sent by it.
    """

    KINDS = ("job_updated",)
    LISTS_JOBS = True
    RESCHEDULES = True

    job: Job
    next_us: Instant | None
    comment: str
    former: Job | None = None
    before: Job | None = None

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        said = f"version {self.job.version}" + (f": {self.comment}" if self.comment else "")
        return reading.by_person("job_updated", said) | of_job(self.job)


class JobSwitched(Event, frozen=True, kw_only=True):
    """A job was enabled or disabled; not a new version."""

    KINDS = ("job_enabled", "job_disabled")
    LISTS_JOBS = True
    RESCHEDULES = True

    job: Job
    next_us: Instant | None

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        kind = "job_enabled" if self.job.enabled else "job_disabled"
        return reading.by_person(kind, "") | of_job(self.job)


class JobDeleted(Event, frozen=True, kw_only=True):
    """A job is gone."""

    KINDS = ("job_deleted",)
    LISTS_JOBS = True
    RESCHEDULES = True

    job: Job

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        return reading.by_person("job_deleted", "") | of_job(self.job)
