"""API models for canaries, which try a new job version on a percentage of its runs."""

from __future__ import annotations

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from engine.core import limits


class CanaryMove(ApiModel):
    """The user's reason for advancing or ending a canary."""

    reason: str = Field("", max_length=limits.NOTE.maximum)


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
