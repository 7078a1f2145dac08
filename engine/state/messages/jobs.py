"""Commands and events for creating, editing, enabling, disabling and deleting jobs."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import groupby
from operator import attrgetter
from typing import Final

from engine.core.ids import Instant, JobId
from engine.core.value import Record
from engine.guard.delegation import is_job_takeover, job_delegations
from engine.guard.need import (
    Need,
    StateLookup,
    needs_on_job,
    permission_for_spec,
    resumes_on_ping,
    tag_needs,
    target_needs,
)
from engine.guard.review import Review, approval_needs
from engine.model.jobs.canary import CanaryRule, Handover
from engine.model.jobs.job import AfterLastRun, Document, Job, JobSpec, SecretHolder
from engine.model.jobs.origin import VersionOrigin
from engine.model.targets import is_login
from engine.state.event_documents import EventContext, job_identity
from engine.state.features import level_needed_by
from engine.state.messages import Command, Event
from engine.state.messages.executions import Skip


class NewJob(Record, frozen=True, kw_only=True):
    """One job of a `CreateJobs` command.

    Attributes:
        next_us: the job's first fire time, if it is enabled.
        by_calendar: the calendar version used to compute `next_us`, or 0 without a calendar.
        generation: the schedule generation of the same job in other regions.
        ping_key: as in `Job`.
        version: above 1 if a deleted job is restored, so that its versions continue.
    """

    id: JobId
    spec: JobSpec
    enabled: bool
    next_us: Instant | None
    by_calendar: int = 0
    generation: int = 1
    ping_key: str = ""
    review: Review | None = None
    secret_holders: tuple[SecretHolder, ...] | None = None
    version: int = 1


_PERMISSION_FIELDS: Final = attrgetter(
    *("enabled", "spec.namespace", "spec.tags"),
    *("spec.semaphores", "spec.secrets", "spec.report", "spec.connection", "spec.steps"),
    "spec.dependencies",
)


def _permission_key(job: NewJob) -> object:
    """Return the fields of a new job that determine the permissions needed to create it."""
    target = job.spec.target
    return *_PERMISSION_FIELDS(job), target if job.spec.is_workflow else is_login(target)


class CreateJobs(Command, frozen=True, kw_only=True):
    """Create several jobs atomically: either all of them or none."""

    IS_TIMED = True

    jobs: tuple[NewJob, ...]

    @property
    def audit_subject(self) -> str:
        """The job's id, or the number of jobs if there are several."""
        return self.jobs[0].id if len(self.jobs) == 1 else f"{len(self.jobs)} jobs"

    def required_level(self) -> tuple[int, str]:
        """Return the highest log format level that the new jobs' fields need."""
        return max((level_needed_by(job.spec) for job in self.jobs), default=(0, ""))

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Yield the permissions for each job's namespace and for the resources that it uses.

        Consecutive jobs that need the same permissions are checked once, since there may be
        thousands.
        """
        for _, alike in groupby(self.jobs, _permission_key):
            job = next(alike)
            create = permission_for_spec("job:create", job.spec)
            yield Need(create, job.spec.namespace, job.spec.tags)
            if job.enabled:
                yield Need("job:enable", job.spec.namespace, job.spec.tags, is_new=True)
            yield from target_needs(job.spec)
            yield from job_delegations(job.spec, known)


class UpdateJob(Command, frozen=True, kw_only=True):
    """Replace a job's spec.

    Attributes:
        if_version: if set, the command is refused unless this is the job's current version.
        superseded: the due fire times that are still undecided, which this edit decides.
        is_exact: refuse the command if other fire times became due meanwhile, so that none is left
            out, or if `next_us` is no longer in the future, so that none is decided twice.
        by_calendar: as in `NewJob`.
        canary: if set, the current version keeps running alongside the new one.
        generation: the schedule generation of the same job in other regions. If 0, the edit
            determines the generation itself.
        ping_key: if set, replaces the job's ping key.
        handover: if set, the edit moves fire times, and this takes the place of `next_us`.
        secret_holders: if set, replaces those of the job, even if nothing else changes.
        derived: the edits that give dependents this job's new name or fire times.
        origin: what makes the new version. Without it, only the comment can show that.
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
    review: Review | None = None
    handover: Handover | None = None
    secret_holders: tuple[SecretHolder, ...] | None = None
    derived: tuple[UpdateJob, ...] = ()
    origin: VersionOrigin | None = None

    @property
    def kept_dependents(self) -> tuple[JobId, ...]:
        """The jobs that the edit also changes, and that then depend on the edited job's name."""
        name = f"{self.spec.namespace}/{self.spec.name}"
        return tuple(edit.id for edit in self.derived if name in edit.spec.depends_on)

    def required_level(self) -> tuple[int, str]:
        """Return the log format level that the edited job's fields need."""
        return level_needed_by(self.spec)

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Yield the permissions to edit the job.

        More are needed if the edit moves the job, enables or disables it, or uses new resources.
        """
        job, namespace, tags = known.job(self.id), self.spec.namespace, self.spec.tags
        yield from needs_on_job("job:update", job)
        if job is not None and job.namespace != namespace:
            yield Need(permission_for_spec("job:create", self.spec), namespace, tags)
        elif job is not None and (
            job.spec.tags != tags or job.spec.is_workflow != self.spec.is_workflow
        ):
            yield Need(permission_for_spec("job:update", self.spec), namespace, tags)
        if job is not None:
            yield from self._effect_needs(job)
            yield from tag_needs(self.spec, job.spec, known)
        if self.enabled and (job is None or job.spec != self.spec):
            yield Need("job:enable", namespace, tags, is_new=True)
        before = job.spec if job else None
        yield from target_needs(self.spec, before)
        if is_job_takeover(self.spec, before):
            yield from job_delegations(self.spec, known)

    def _effect_needs(self, job: Job) -> Iterable[Need]:
        """Yield the permissions to enable, disable or delete the job, now or through a setting."""
        will_resume = resumes_on_ping(self.spec) and not resumes_on_ping(job.spec)
        if not job.enabled and (self.enabled or will_resume):
            yield from approval_needs(job)
        if job.enabled and not self.enabled:
            yield from needs_on_job("job:disable", job)
        will_delete = self.spec.after_last_run is AfterLastRun.DELETE
        if will_delete and job.spec.after_last_run is not AfterLastRun.DELETE:
            yield from needs_on_job("job:delete", job)


class DeleteJob(Command, frozen=True, kw_only=True):
    """Delete a job and cancel its open runs. Its history is retained.

    `superseded` works as in `UpdateJob`. With `if_spent`, the command is refused while the job can
    still run again. `deleted_with` lists workflows that are deleted next, so their steps may still
    refer to the job.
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
    """Enable a job, with `next_us` as its first fire time.

    `next_us` was computed for the schedule `generation`, and the command is refused if the job has
    a different one. A `generation` of 0 matches any.
    """

    ABOUT = "id"
    IS_TIMED = True
    MOVES_JOBS = True

    id: JobId
    next_us: Instant | None
    is_exact: bool = False
    by_calendar: int = 0
    generation: int = 0
    review: Review | None = None

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        return approval_needs(known.job(self.id))


class ApproveJob(Command, frozen=True, kw_only=True):
    """Approve a job's version without enabling the job. Refused if it is not the current one."""

    ABOUT = "id"
    LEVEL = 5

    id: JobId
    version: int

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        return approval_needs(known.job(self.id))


class DismissRecommendation(Command, frozen=True, kw_only=True):
    """Hide one of a job's recommendations, or show it again."""

    ABOUT = "id"
    LEVEL = 5

    id: JobId
    key: str
    is_dismissed: bool = True

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        return needs_on_job("job:update", known.job(self.id))


class DisableJob(Command, frozen=True, kw_only=True):
    """Disable a job. An attempt in progress continues, but is not retried.

    `superseded` works as in `UpdateJob`.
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
    """A job was created, in its first version."""

    KINDS = ("job_created",)
    LISTS_JOBS = True

    job: Job
    next_us: Instant | None

    def to_document(self, reading: EventContext) -> Document:
        return reading.with_actor("job_created", "") | job_identity(self.job)


class JobUpdated(Event, frozen=True, kw_only=True):
    """A job was edited and has a new version. `before` is the previous version.

    `former` is also the previous version, but is only set if open runs still use it.
    `is_restored` means that a canary's rollback has brought back an earlier spec.
    `kept_dependents` get the job's new name in the same entry.
    """

    KINDS = ("job_updated",)
    LISTS_JOBS = True
    RESCHEDULES = True

    job: Job
    next_us: Instant | None
    comment: str
    former: Job | None = None
    before: Job | None = None
    is_restored: bool = False
    kept_dependents: tuple[JobId, ...] = ()
    origin: VersionOrigin | None = None

    def to_document(self, reading: EventContext) -> Document:
        description = f"version {self.job.version}" + (f": {self.comment}" if self.comment else "")
        return reading.with_actor("job_updated", description) | job_identity(self.job)


class JobSwitched(Event, frozen=True, kw_only=True):
    """A job was enabled, disabled or approved. This does not create a new version."""

    KINDS = ("job_enabled", "job_disabled", "job_approved")
    LISTS_JOBS = True
    RESCHEDULES = True

    job: Job
    next_us: Instant | None
    is_approval: bool = False

    @property
    def change(self) -> str:
        """The name of this change in the job's version history."""
        if self.is_approval:
            return "approved"
        return "enabled" if self.job.enabled else "disabled"

    def to_document(self, reading: EventContext) -> Document:
        return reading.with_actor(f"job_{self.change}", "") | job_identity(self.job)


class SecretHoldersChanged(Event, frozen=True, kw_only=True):
    """A user entered a job's secret again, or was deleted. This does not create a new version."""

    job: Job


class DismissalsChanged(Event, frozen=True, kw_only=True):
    """A job's recommendation was dismissed or restored. This does not create a new version."""

    job: Job


class JobDeleted(Event, frozen=True, kw_only=True):
    """A job was deleted. With `is_kept`, the state keeps what is needed to restore it."""

    KINDS = ("job_deleted",)
    LISTS_JOBS = True
    RESCHEDULES = True

    job: Job
    is_kept: bool = False

    def to_document(self, reading: EventContext) -> Document:
        return reading.with_actor("job_deleted", "") | job_identity(self.job)
