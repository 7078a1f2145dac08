"""Pauses: periods in which some jobs do not run, with a visible start time and reason."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from engine.core.ids import Instant
from engine.model.jobs.job import Job

AUTOMATIC_PAUSE: Final = "pause_after_failures"
"""The `by` of a pause that the state machine added because its job kept failing."""

_NEVER: Final = 1 << 62


class ScopeKind(StrEnum):
    """The way in which a pause selects its jobs."""

    ALL = "all"
    NAMESPACE = "namespace"
    TAG = "tag"
    JOB = "job"


@dataclass(frozen=True, slots=True)
class Scope:
    """The jobs that a pause covers: all jobs, a namespace, a tag, or a single job.

    `value` is the namespace, the tag as `key=value`, or the job's ID. If `namespace` is set, a tag
    selects only the jobs in that namespace.
    """

    kind: ScopeKind
    value: str = ""
    namespace: str = ""

    def __str__(self) -> str:
        return f"{self.kind}:{self.value}" if self.value else self.kind.value

    @property
    def covered_namespace(self) -> str:
        """The namespace of a scope that is not a single job, or "" if it covers all namespaces."""
        return self.value if self.kind is ScopeKind.NAMESPACE else self.namespace

    def covers(self, job: Job) -> bool:
        """Return whether a job is in this scope."""
        if self.kind is ScopeKind.JOB:
            return job.id == self.value
        if self.kind is ScopeKind.NAMESPACE:
            return job.namespace == self.value
        if self.kind is ScopeKind.TAG:
            key, _, value = self.value.partition("=")
            return job.spec.tags.get(key) == value and self.namespace in ("", job.namespace)
        return True


@dataclass(frozen=True, slots=True, kw_only=True)
class Pause:
    """A pause, which skips the fire times t with from_us <= t < until_us.

    `until_us` is None if the pause has no end yet; resuming sets it. `changed_us` is when a user
    last paused or resumed.
    """

    id: str
    scope: Scope
    from_us: Instant
    until_us: Instant | None
    note: str
    by: str
    changed_us: Instant = 0

    def holds(self, instant: Instant) -> bool:
        """Return whether a fire time falls within the pause."""
        return self.from_us <= instant and (self.until_us is None or instant < self.until_us)

    def has_ended(self, now: Instant) -> bool:
        """Return whether the pause is neither active nor planned."""
        return self.until_us is not None and self.until_us <= now


def pause_of[P: Pause](pauses: Iterable[P], job: Job, instant: Instant) -> P | None:
    """Return the pause that covers a job's fire time; if several do, the one that ends last."""
    matching = [pause for pause in pauses if pause.holds(instant) and pause.scope.covers(job)]
    return max(matching, key=_end, default=None)


def _end(pause: Pause) -> Instant:
    return _NEVER if pause.until_us is None else pause.until_us
