"""Canaries: a new version takes a share of a job's runs until it is promoted or taken back."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.ids import JobId
from engine.guard.need import Known, Need, of_target, on_job
from engine.model.canary import Canary
from engine.model.job import Document, Job
from engine.state.messages import Command, Event
from engine.state.reading import Reading, of_job


class EndCanary(Command, frozen=True, kw_only=True):
    """Give all runs to the new version, or make the version before the newest again.

    Refused where `version` is not the one that is tried: what was decided of another is no answer.
    """

    ABOUT = "job_id"
    LEVEL = 3
    FEATURE = "canaries"

    job_id: JobId
    version: int
    is_promoted: bool
    reason: str = ""

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`."""
        job = known.job(self.job_id)
        return _rollout_needs(job, known) if self.is_promoted else on_job("job:update", job)


class RaiseCanary(Command, frozen=True, kw_only=True):
    """Have the new version take its next share, that of the step of this number, from 0.

    Refused where another step comes next: who raises it twice, or with others, raises it once.
    """

    ABOUT = "job_id"
    LEVEL = 3
    FEATURE = "canaries"

    job_id: JobId
    version: int
    step: int
    reason: str = ""

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`."""
        return _rollout_needs(known.job(self.job_id), known)


def _rollout_needs(job: Job | None, known: Known) -> Iterable[Need]:
    """Giving more runs to the new version needs the same permissions as writing it."""
    yield from on_job("job:update", job)
    if job is not None:
        yield from of_target(job.spec, known.asked(job).spec)


class CanaryBegan(Event, frozen=True, kw_only=True):
    """A new version takes a share of the runs."""

    KINDS = ("canary",)

    job: Job
    canary: Canary

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        return reading.by_person("canary", self.canary.words) | of_job(self.job)


class CanaryRaised(Event, frozen=True, kw_only=True):
    """The new version takes a larger share of the runs."""

    KINDS = ("canary",)

    job: Job
    canary: Canary
    reason: str

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        said = self.canary.words + (f": {self.reason}" if self.reason else "")
        return reading.by_person("canary", said) | of_job(self.job)


class CanaryEnded(Event, frozen=True, kw_only=True):
    """One version takes all runs again."""

    KINDS = ("canary",)

    job: Job
    canary: Canary
    is_promoted: bool
    reason: str

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        return reading.by_person("canary", self.said) | of_job(self.job)

    @property
    def said(self) -> str:
        """What came of it, and why."""
        what = "promoted" if self.is_promoted else f"rolled back to version {self.canary.base}"
        return f"version {self.canary.version} {what}" + (f": {self.reason}" if self.reason else "")
