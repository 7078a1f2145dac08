"""The indexes of dependent jobs and their waiting runs."""

from __future__ import annotations

from dataclasses import dataclass, field

from msgspec import UNSET, UnsetType

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Record
from engine.model.runs.execution import Status


class FireOutcome(Record, frozen=True):
    """The outcome of a job's fire times from `fire_us` to `last_us`, below level 6.

    The status is `pending` until the run ends. `runs` holds the original run and its latest rerun.
    `experiment` is set if a chaos experiment caused the outcome.
    """

    fire_us: Instant
    last_us: Instant
    status: Status
    runs: tuple[ExecutionId, ...] = ()
    reason: str = ""
    experiment: str | UnsetType = UNSET


@dataclass(slots=True)
class DependencyState:
    """Dependency tracking state, keyed by the id of each job that other jobs depend on.

    Attributes:
        users: the jobs that depend on it.
        fates: the timeline below level 6; see `migrations/`.
        waiting: the runs that are waiting for it.
        ready: waiting runs to check again, because a dependency was decided since their last check.
    """

    users: dict[JobId, dict[JobId, None]] = field(default_factory=dict)
    fates: dict[JobId, list[FireOutcome]] = field(default_factory=dict)
    waiting: dict[JobId, dict[ExecutionId, None]] = field(default_factory=dict)
    ready: dict[ExecutionId, None] = field(default_factory=dict)
