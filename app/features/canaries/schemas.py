"""API models for canaries, which try a new job version on a percentage of its runs."""

from __future__ import annotations

from typing import Any

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from engine.core import limits


class CanaryRequest(ApiModel):
    """A request to start a canary: the changes to a job and how to roll them out."""

    changes: dict[str, Any]
    """A JSON merge patch (RFC 7396) that turns the job into the new version."""
    steps: list[int] = Field([10])
    """Percentage of runs that use the new version at each step. After the last step, all runs use
    it."""
    after_runs: int = Field(0, ge=0, le=limits.CANARY_RUNS.maximum)
    """Number of successful runs after which the canary advances a step. 0 disables this
    condition."""
    after: str = ""
    """Time after which the canary advances a step, such as "24h". Empty disables this condition."""
    roll_back: bool = True
    """Roll back automatically once the new version is clearly worse than the old one."""
    may_take: float = Field(1.2, ge=0)
    """The new version counts as worse if it takes more than this multiple of the old version's
    duration. 0 disables this check."""
    comment: str = ""
    """Comment stored with the new job version."""


class CanaryMove(ApiModel):
    """The user's reason for advancing or ending a canary."""

    reason: str = Field("", max_length=500)


class Interval(ResponseModel):
    """An observed value with its 95% confidence interval."""

    value: float
    low: float
    high: float


class CanarySide(ResponseModel):
    """Run statistics for one of the two job versions since the canary started."""

    version: int
    runs: int
    failed: int
    success_rate: Interval | None
    median_ms: Interval | None
    """Median duration of successful runs. Null if there are fewer than 6."""


class TrialSchedules(ResponseModel):
    """The two schedules that a trial compares."""

    old_schedule: str
    new_schedule: str


class Canary(ResponseModel):
    """A canary in progress, comparing the old and new versions of a job."""

    job_id: str
    percent: int
    steps: list[int]
    step: int
    """The current step of the rollout, counted from 1."""
    started_at: str
    after_runs: int
    after: str
    roll_back: bool
    may_take: float
    """How many times as long as the current version the canary may take. 0 means no limit."""
    before: CanarySide
    new: CanarySide
    is_worse: bool
    summary: str
    """A plain-language summary of the comparison so far."""
    trial: TrialSchedules | None
    """Set if the canary tries another time. `before` and `new` are then the runs at each time."""
