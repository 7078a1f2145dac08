"""API models for plans of start times."""

from __future__ import annotations

from typing import NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from app.features.advice.schemas import BalanceBatch
from engine.model.jobs.origin import Measure


class NightRequest(ApiModel):
    """The jobs to plan, which are all by default, and what to plan for."""

    jobs: list[str] = Field(default=[], max_length=5_000)
    tag: str = ""
    namespace: str = ""
    pinned: list[str] = Field(default=[], max_length=5_000)
    """Jobs that must not move."""
    hours: str = ""
    """When jobs may start in their time zones, as in 01:00-05:00. The default is each job's
    window."""
    finish_by: str = ""
    """When jobs must have ended in their time zones, as in 06:00. Without `hours`, a job that has
    no window may start at any time between its present one and this."""
    measure: Measure = "jobs"
    peak: float | None = Field(default=None, gt=0, le=1e6)
    """Finish earliest with at most this many jobs, cores or GiB on each machine."""
    include_disabled: bool = False
    reorder: bool = False
    """Let a job start before the end of one that it now follows. By default, the plan keeps the
    order that the present start times imply."""
    allow_cached: bool = False
    """Accept the plan of your same request in the last hour, unless a job or resource has changed
    or runs were imported since."""


class NightMove(ResponseModel):
    """A job's new start time. A `window` is what remains of the present one."""

    job: str
    version: int
    current: str
    schedule: str
    window: str
    timezone: str
    measure: Measure
    peak: float
    """The predicted peak of the job's machine or target while the moved jobs run."""
    covers: NotRequired[str]
    """For a move across midnight, the `covers` with which each run keeps its period."""


class NightMoves(ApiModel):
    """The moves of a plan to apply."""

    moves: list[NightMove] = Field(max_length=5_000)


class NightRun(ResponseModel):
    """A run in a replayed night, with its use of the measure."""

    job: str
    machine: str
    start: str
    end: str
    load: float


class ReplayedNights(ResponseModel):
    """How the last four weeks would have gone."""

    peaks: dict[str, float]
    """The highest peak of each machine or target, in the hours of the jobs that may move."""
    deadlines: dict[str, float]
    """The share of nights in which each alert rule's deadline was met."""
    end: str
    """When the jobs that may move are done in the slowest night, or "" if none may."""
    runs: list[NightRun]
    """The runs of the night that is now the busiest of the week."""


class ReversedPair(ResponseModel):
    """A job that now starts after another one has ended, and might not with the plan."""

    job: str
    after: str


class OfferedDependency(ResponseModel):
    """A job that starts after another one has ended, and probably needs its result."""

    job: str
    version: int
    after: str


class PlannedNight(ResponseModel):
    """Proposed start times. `why` says why there are none, or has warnings."""

    measure: Measure
    moves: list[NightMove]
    git_moves: list[NightMove]
    """The moves of jobs that are managed in Git, which you make in their files."""
    why: str
    is_feasible: bool
    notes: dict[str, list[str]]
    """The jobs that stay in place, are left out or cannot use all hours, by reason."""
    reversed: list[ReversedPair]
    """With `reorder`, the first 1,000 pairs of jobs whose order the plan does not keep."""
    reversed_total: int
    dependencies: NotRequired[list[OfferedDependency]]
    """Orders that only the start times ensure. Edit a job's `dependencies` to declare one."""
    before: ReplayedNights
    after: ReplayedNights


class AppliedPlans(ResponseModel):
    """The latest ten applied plans that can still be undone."""

    batches: list[BalanceBatch]


class NightOutcome(ResponseModel):
    """The peak load of each machine or target while the jobs of an applied plan run."""

    measure: Measure
    predicted: dict[str, float]
    measured: dict[str, float]
    """In the week after the moves took effect."""
