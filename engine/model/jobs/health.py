"""The health of a job, which follows from the outcomes of its runs."""

from __future__ import annotations

from enum import StrEnum
from typing import Literal

from msgspec import UNSET, Struct, UnsetType, field

from engine.core.ids import ExecutionId, Instant
from engine.core.value import Value
from engine.model.jobs.job import Job
from engine.model.runs.execution import Status
from engine.model.runs.outcome import Outcome

HealthName = Literal["healthy", "failing", "missed", "waiting_for_approval", "paused", "disabled"]
"""The values of `Health`, for API schemas."""


class Health(StrEnum):
    """The one state that the API, the console and everything else show for a job."""

    HEALTHY = "healthy"
    FAILING = "failing"
    MISSED = "missed"
    WAITING_FOR_APPROVAL = "waiting_for_approval"
    PAUSED = "paused"
    DISABLED = "disabled"

    @property
    def is_failing(self) -> bool:
        """Whether the job belongs in lists and counts of failing jobs."""
        return self in (Health.FAILING, Health.MISSED)

    @property
    def label(self) -> str:
        """The state as it is written in a sentence."""
        return self.replace("_", " ")


class LostWork(Value, frozen=True, kw_only=True):
    """A lost run, or a range of lost fire times, as log level 5 stores it."""

    outcome: Outcome
    first_us: Instant
    last_us: Instant
    run: ExecutionId
    fires: int = 1


class Loss(Value, frozen=True, kw_only=True):
    """A summary of a job's failed and missed work, until it is repaired or later work succeeds.

    Attributes:
        count: the number of consecutive fire times and other runs that were lost.
        while_disabled: the job was disabled, but has no schedule or was started automatically.
        recorded_us: when the latest loss happened.
    """

    outcome: Outcome
    fire_us: Instant
    run: ExecutionId
    count: int = 1
    while_disabled: bool = False
    recorded_us: Instant = 0


class ReleasedLoss(Loss, frozen=True, kw_only=True):
    """The losses of a job as log level 5 stores them; see `engine/state/migrations`."""

    unrepaired: tuple[LostWork, ...] = ()


class LastRun(Struct, frozen=True, gc=False):
    """The result of a job's latest run.

    Attributes:
        failures: the number of consecutive failures, not counting injected ones.
        before_experiment: set if a chaos experiment caused this result; see `real`.
        released_loss: set only at log format level 5.
    """

    scheduled_us: Instant
    status: Status
    failures: int = 0
    before_experiment: LastRun | UnsetType | None = UNSET
    released_loss: ReleasedLoss | UnsetType = field(default=UNSET, name="loss")
    outputs: dict[str, str] | UnsetType = UNSET

    @property
    def real(self) -> LastRun | None:
        """The job's latest run whose result was not caused by a chaos experiment."""
        return self if self.before_experiment is UNSET else self.before_experiment


def health_of(
    job: Job, last: LastRun | None, loss: Loss | None, *, is_paused: bool, awaits_approval: bool
) -> Health:
    """Return a job's health. A pause does not hide a failure, which still has to be repaired."""
    if last is not None and (
        job.enabled or (loss.while_disabled if loss else not job.spec.has_schedule)
    ):
        if last.failures or (loss and loss.outcome is Outcome.FAILED):
            return Health.FAILING
        if loss and not is_paused:
            return Health.MISSED
    if awaits_approval or job.needs_review:
        return Health.WAITING_FOR_APPROVAL
    if not job.enabled:
        return Health.DISABLED
    return Health.PAUSED if is_paused else Health.HEALTHY
