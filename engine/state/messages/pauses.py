"""Commands and events of pauses, which are periods in which jobs do not run."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.clock import rfc3339
from engine.guard.need import Need, StateLookup, needs_on_job
from engine.model.jobs.job import Document
from engine.model.pause import Pause, Scope, ScopeKind
from engine.model.pause_document import describe_pause
from engine.state.event_documents import EventContext, job_identity
from engine.state.messages import Command, Event


class PauseJobs(Command, frozen=True, kw_only=True):
    """Pause jobs, so that their fire times are skipped from the pause's start to its end."""

    ABOUT = "pause.scope"
    LEVEL = 1
    IS_TIMED = True

    pause: Pause

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `pause:create` in the namespace that the pause applies to."""
        return _scope_permissions("pause:create", self.pause.scope, known)


class ResumeJobs(Command, frozen=True, kw_only=True):
    """End a pause now, or cancel one that has not started."""

    ABOUT = "id"
    LEVEL = 1

    id: str

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `pause:delete` in the namespace that the pause applies to."""
        scopes = [pause.scope for pause in known.pauses() if pause.id == self.id]
        return [
            need for scope in scopes for need in _scope_permissions("pause:delete", scope, known)
        ]


def _scope_permissions(permission: str, scope: Scope, known: StateLookup) -> list[Need]:
    if scope.kind is ScopeKind.JOB:
        return needs_on_job(permission, known.job(scope.value))
    return [Need(permission, scope.covered_namespace)]


class JobsPaused(Event, frozen=True, kw_only=True):
    """A pause was created, for now or for later.

    `forgotten` lists pauses that ended long ago and are removed from the state.
    """

    KINDS = ("paused",)
    RESCHEDULES = True

    pause: Pause
    forgotten: tuple[str, ...] = ()

    def to_document(self, reading: EventContext) -> Document:
        return reading.with_actor("paused", describe_pause(self.pause)) | _scope_fields(
            self.pause, reading
        )


class JobsResumed(Event, frozen=True, kw_only=True):
    """A pause was ended. Its `until_us` is the time at which it ended."""

    KINDS = ("resumed",)
    RESCHEDULES = True

    pause: Pause

    def to_document(self, reading: EventContext) -> Document:
        pause = self.pause
        description = f"{pause.scope}: the pause of {rfc3339(pause.from_us)} by {pause.by} is over"
        return reading.with_actor("resumed", description) | _scope_fields(pause, reading)


def _scope_fields(pause: Pause, reading: EventContext) -> Document:
    if namespace := pause.scope.covered_namespace:
        return {"namespace": namespace}
    job = reading.find_job(pause.scope.value) if pause.scope.kind is ScopeKind.JOB else None
    return job_identity(job) if job else {}
