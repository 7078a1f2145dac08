"""API models for capacity planning, which predicts how many workers are needed and when."""

from __future__ import annotations

from typing import NotRequired

from app.api.envelope import JobIdentity, ResponseModel


class CapacityPoint(ResponseModel):
    """The predicted need for workers in one interval, taken from its busiest minute."""

    at: str
    workers: int
    """Number of workers to request, within the configured limits."""
    mean: float
    """Average number of workers needed, ignoring the limits."""
    low: float
    """Lower bound of the 90% prediction interval for the number of workers needed. `high` is the
    upper bound.
    """
    high: float


class CapacityJob(JobIdentity):
    """The runs of one job that are due in one hour of a capacity plan."""

    runs: int
    busy_minutes: float
    """Expected total duration of these runs, in minutes."""


class CapacityHour(ResponseModel):
    """The runs that start in one hour of a capacity plan, with the heaviest jobs first."""

    at: str
    workers: int
    runs: int
    jobs: list[CapacityJob]


class CapacityPlan(ResponseModel):
    """A plan of how many workers are needed over the next day."""

    scaler: str | None
    strategy: str
    since: str
    step_minutes: int
    jobs: int
    runs: int
    shifted: NotRequired[int]
    """Number of jobs whose durations changed in the last 28 days. They are planned at their new
    level.
    """
    unlearned: int
    """Number of jobs, including those that the planned jobs depend on, with upcoming runs but no
    finished run in the last 400 days. They are assumed to take as long as the other jobs, or a
    minute if no job has run.
    """
    most: int
    """The highest number of workers."""
    worker_hours: float
    cost: float | None
    """Cost of the plan at the autoscaler's `price`. Null if it has no price."""
    points: list[CapacityPoint]
    hours: list[CapacityHour]


class CapacityResult(ResponseModel):
    """How a scaling strategy would have performed on past runs."""

    worker_hours: float
    wait_mean_s: float
    wait_p95_s: float
    """Mean of the daily 95th percentiles of waiting time, in seconds."""
    late: float
    """Fraction of runs that waited longer than allowed."""
    changes: int
    """Number of times that the worker count changed."""


class CapacityDay(ResponseModel):
    """One past day, simulated with both reactive and planned scaling."""

    day: str
    runs: int
    reactive: CapacityResult
    planned: CapacityResult


class CapacityBacktest(ResponseModel):
    """A simulation of the cluster's past runs with planned and with reactive scaling.

    Reactive scaling follows only the runs that are currently running or waiting.
    """

    scaler: str | None
    strategy: str
    days: list[CapacityDay]
    runs: int
    reactive: CapacityResult | None
    planned: CapacityResult | None
    why: str


class ScalerStatus(ResponseModel):
    """The status of an autoscaler, including the number of workers that it requests."""

    scaler: str
    state: str
    """State of the autoscaler: asked (the worker count is only published here), told (Chronos
    applies the count), failing or off.
    """
    strategy: str
    workers: int
    """Number of workers that the autoscaler currently requests."""
    planned: int
    needed: int
    """Number of workers needed for the runs that are currently running or waiting."""
    applied: int | None
    """The last worker count that was applied to the scaled system. Null if none was sent."""
    applied_at: str | None
    error: str
    """The error that prevents the worker count from being applied, if any."""


class ScalerStates(ResponseModel):
    """The status of all autoscalers."""

    scalers: list[ScalerStatus]
    total: int
