"""Commands and events of canary rollouts.

A job's new version takes a share of its runs until it is promoted or rolled back.
"""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.ids import JobId
from engine.guard.need import Need, StateLookup, needs_on_job, target_needs
from engine.model.jobs.canary import Canary, Handover
from engine.model.jobs.job import Document, Job
from engine.state.event_documents import EventContext, job_identity
from engine.state.messages import Command, Event


class EndCanary(Command, frozen=True, kw_only=True):
    """End a canary by promoting the new version or by rolling back to the previous one.

    Refused if `version` is not the canary's version, because a decision about one version must not
    apply to another. The end of a trial needs a `handover`.
    """

    ABOUT = "job_id"
    LEVEL = 3

    job_id: JobId
    version: int
    is_promoted: bool
    reason: str = ""
    handover: Handover | None = None

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        job = known.job(self.job_id)
        return _rollout_needs(job, known) if self.is_promoted else needs_on_job("job:update", job)


class RaiseCanary(Command, frozen=True, kw_only=True):
    """Raise a canary's share of runs to that of rollout step `step`, counted from 0.

    Refused if a different step is next, so that repeated or concurrent requests raise the share
    only once.
    """

    ABOUT = "job_id"
    LEVEL = 3

    job_id: JobId
    version: int
    step: int
    reason: str = ""

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        return _rollout_needs(known.job(self.job_id), known)


def _rollout_needs(job: Job | None, known: StateLookup) -> Iterable[Need]:
    """Yield the permissions to give a canary more runs: the same as for writing its version."""
    yield from needs_on_job("job:update", job)
    if job is not None:
        yield from target_needs(job.spec, known.requested_version(job).spec)


class CanaryBegan(Event, frozen=True, kw_only=True):
    """A canary began: a job's new version now takes a share of its runs."""

    KINDS = ("canary",)

    job: Job
    canary: Canary

    def to_document(self, reading: EventContext) -> Document:
        return reading.with_actor("canary", self.canary.summary) | job_identity(self.job)


class CanaryRaised(Event, frozen=True, kw_only=True):
    """A canary's new version now takes a larger share of the job's runs."""

    KINDS = ("canary",)

    job: Job
    canary: Canary
    reason: str

    def to_document(self, reading: EventContext) -> Document:
        description = self.canary.summary + (f": {self.reason}" if self.reason else "")
        return reading.with_actor("canary", description) | job_identity(self.job)


class CanaryEnded(Event, frozen=True, kw_only=True):
    """A canary was promoted or rolled back, so one version takes all runs again."""

    KINDS = ("canary",)

    job: Job
    canary: Canary
    is_promoted: bool
    reason: str

    def to_document(self, reading: EventContext) -> Document:
        return reading.with_actor("canary", self.outcome_summary) | job_identity(self.job)

    @property
    def outcome_summary(self) -> str:
        """A description of how the canary ended and why."""
        outcome = "promoted" if self.is_promoted else f"rolled back to version {self.canary.base}"
        return f"version {self.canary.version} {outcome}" + (
            f": {self.reason}" if self.reason else ""
        )
