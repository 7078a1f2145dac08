"""Commands and events of pauses, which are periods in which jobs do not run."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.clock import rfc3339
from engine.guard.need import Known, Need, on_job
from engine.model.job import Document
from engine.model.pause import Pause, Scope, ScopeKind
from engine.model.pause_document import pause_words
from engine.state.messages import Command, Event
from engine.state.reading import Reading, of_job


class PauseJobs(Command, frozen=True, kw_only=True):
    """Pause jobs, so that their fire times are skipped from the pause's start to its end."""

    ABOUT = "pause.scope"
    LEVEL = 1
    FEATURE = "pauses"
    IS_TIMED = True

    pause: Pause

    def needs(self, known: Known) -> Iterable[Need]:
        """Require `pause:create` in the namespace that the pause applies to."""
        return _of_scope("pause:create", self.pause.scope, known)


class ResumeJobs(Command, frozen=True, kw_only=True):
    """End a pause now, or cancel one that has not started."""

    ABOUT = "id"
    LEVEL = 1
    FEATURE = "pauses"

    id: str

    def needs(self, known: Known) -> Iterable[Need]:
        """Require `pause:delete` in the namespace that the pause applies to."""
        scopes = [pause.scope for pause in known.pauses() if pause.id == self.id]
        return [need for scope in scopes for need in _of_scope("pause:delete", scope, known)]


def _of_scope(permission: str, scope: Scope, known: Known) -> list[Need]:
    if scope.kind is ScopeKind.JOB:
        return on_job(permission, known.job(scope.value))
    return [Need(permission, scope.value if scope.kind is ScopeKind.NAMESPACE else "")]


class JobsPaused(Event, frozen=True, kw_only=True):
    """A pause was created, for now or for later.

    `forgotten` lists pauses that ended long ago and are removed from the state.
    """

    KINDS = ("paused",)
    RESCHEDULES = True

    pause: Pause
    forgotten: tuple[str, ...] = ()

    def shown(self, reading: Reading) -> Document:
        return reading.by_person("paused", pause_words(self.pause)) | _whose(self.pause, reading)


class JobsResumed(Event, frozen=True, kw_only=True):
    """A pause was ended. Its `until_us` is the time at which it ended."""

    KINDS = ("resumed",)
    RESCHEDULES = True

    pause: Pause

    def shown(self, reading: Reading) -> Document:
        pause = self.pause
        description = f"{pause.scope}: the pause of {rfc3339(pause.from_us)} by {pause.by} is over"
        return reading.by_person("resumed", description) | _whose(pause, reading)


def _whose(pause: Pause, reading: Reading) -> Document:
    if pause.scope.kind is ScopeKind.NAMESPACE:
        return {"namespace": pause.scope.value}
    job = reading.find_job(pause.scope.value) if pause.scope.kind is ScopeKind.JOB else None
    return of_job(job) if job else {}
