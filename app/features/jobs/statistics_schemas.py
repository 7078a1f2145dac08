"""API models for a job's statistics: overall, by hour of the week, and trend."""

from __future__ import annotations

from typing import Annotated, NotRequired

from pydantic import Field

from app.api.envelope import ResponseModel


class Summary(ResponseModel):
    """Timing statistics in milliseconds over all of a job's runs that started.

    The quantiles are exact.
    """

    count: int
    mean: float | None
    deviation: float | None
    p50: float | None
    p90: float | None
    p95: float | None
    p99: float | None
    max: float | None


class WeekHour(ResponseModel):
    """Statistics of a job's runs that were due in one hour of the week.

    Hours are in the job's time zone, and weekday 0 is Monday.
    """

    weekday: int
    hour: int
    runs: int
    failed: int
    failure_rate: float
    duration_mean_ms: float | None
    duration_deviation_ms: float | None
    duration_max_ms: float | None
    lateness_mean_ms: float | None
    lateness_max_ms: float | None


class RatePoint(ResponseModel):
    """The failure rate of the twenty runs up to a fire time."""

    scheduled_time: str
    failure_rate: float


class Drift(ResponseModel):
    """The trend in duration of a job's latest successful runs.

    `low` and `high` bound the 95% confidence interval.
    """

    ms_per_day: float
    low: float
    high: float
    p_value: float
    significant: bool


class MetricValue(ResponseModel):
    """The value of a metric in one run."""

    execution_id: str
    scheduled_time: str
    value: float
    date: NotRequired[str]
    """The first day of the period that the job `covers`, or else the date of `scheduled_time`."""
    is_repeat: NotRequired[bool]
    """Whether the run repeated or repaired an earlier fire time."""
    item: NotRequired[int | None]
    """The run's index in the list of its fan-out step, or null if it has none."""


class MetricSummary(ResponseModel):
    """A metric, `cpu_ms` or `peak_memory_bytes` over a job's successful runs, also manual ones.

    For a job with `covers`, only the result of each period counts.
    """

    name: str
    unit: str
    """`ms`, `s` or `bytes` if the name ends with `_ms`, `_seconds` or `_bytes`, else `number`."""
    count: int
    min: float
    p50: float
    p95: float
    max: float
    latest: list[MetricValue]
    """The latest values, newest first."""


class MetricHistories(ResponseModel):
    """The metrics of a job's runs, followed by their CPU time and peak memory."""

    metrics: list[MetricSummary]


class JobStatistics(ResponseModel):
    """Statistics of a job's runs. `drift` is null if there are too few runs."""

    job_id: str
    notice: NotRequired[Annotated[str, Field(default="")]]
    """A warning if runs that the result should cover are only in cold storage."""
    timezone: str
    runs: int
    failed: int
    failure_rate: float | None
    duration_ms: Summary
    lateness_ms: Summary
    metrics: NotRequired[Annotated[list[MetricSummary], Field(default=[])]]
    """The metrics, CPU time and peak memory, each with its latest value."""
    week: list[WeekHour]
    failure_rates: list[RatePoint]
    drift: Drift | None
    drift_words: str
    """The value of `drift` in plain English."""
