"""API models for anomalies detected in a job's runs."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from analytics.feedback import AnomalyType, Harm
from app.api.envelope import ApiModel, JobIdentity, ResponseModel

Signal = Literal["duration", "failures", "cadence", "mixed", "metric", "table"]
FeedbackName = Literal["false_positive", "expected"]
Repeats = Literal["daily", "weekly", "monthly"]


class AnomalyMember(ResponseModel):
    """One job's own anomaly within a group."""

    id: str
    job_id: str
    job_name: str
    state: Literal["open", "acknowledged", "muted", "resolved"]
    evidence: str


class Finding(ResponseModel):
    """An anomaly: an episode of unusual runs of a job, found by one detector."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    imported: bool
    timezone: NotRequired[Annotated[str, Field(default="")]]
    """The job's time zone. Empty if the job no longer exists."""
    detector: str
    title: str
    explanation: str
    type: NotRequired[Annotated[AnomalyType, Field(default="outlier")]]
    """The type: a lasting slowdown or speedup, failures, irregular gaps between runs,
    single outliers, a metric, or the columns of a stored table.
    """
    metric: NotRequired[Annotated[str, Field(default="")]]
    """The unusual metric, such as `rows`, `cpu_ms` or `peak_memory_bytes`. Otherwise empty."""
    harm: NotRequired[Annotated[Harm, Field(default="medium")]]
    """`high` for failures and a drop to zero, and `low` for one or two runs that only needed more
    time or memory.
    """
    signal: Signal
    state: Literal["open", "acknowledged", "muted", "resolved"]
    first_at: str
    last_at: str
    runs: int
    score: float
    value: float
    low: float
    high: float
    unit: str
    execution_id: str
    evidence: str
    by: str
    note: str
    feedback: NotRequired[Annotated[FeedbackName | None, Field(default=None)]]
    """How a user judged the anomaly."""
    repeats: NotRequired[Annotated[Repeats | None, Field(default=None)]]
    """How often an expected event repeats."""
    group_id: NotRequired[Annotated[str, Field(default="")]]
    """The ID of the group that this anomaly is, or is a member of. Otherwise empty."""
    members: NotRequired[Annotated[list[AnomalyMember], Field(default=[])]]
    """The anomalies of a group's jobs. The group has the job and values of the most urgent."""


class AnomalyFeedback(ApiModel):
    """A user's judgement of an anomaly."""

    feedback: FeedbackName
    """`false_positive` if nothing was unusual, or `expected` if it was intended."""
    repeats: Repeats | None = None
    """How often an expected event repeats. Omit it for a single event."""
    note: str = Field("", max_length=1000)
    """The reason, stored with the anomaly."""


class FeedbackSummary(ResponseModel):
    """How many of some anomalies users marked as false positives or as expected."""

    name: str
    """The job as namespace/name, the detector, or `all`."""
    reported: int
    false_positives: int
    expected: int
    precision: float | None
    """The fraction that is not marked as a false positive; null without anomalies. Anomalies that
    nobody has reviewed count as correct.
    """


class AnomalyPrecision(ResponseModel):
    """The feedback on the anomalies of the last 30 days, with the most false positives first."""

    total: FeedbackSummary
    jobs: list[FeedbackSummary]
    detectors: list[FeedbackSummary]


class Findings(ResponseModel):
    """A page of anomalies."""

    findings: list[Finding]
    total: int
    next_cursor: str | None


class AnomalyAnalysis(ResponseModel):
    """How far anomaly detection has come. The list of anomalies is complete only if `current`."""

    state: Literal["off", "waiting", "running", "failed", "current"]
    jobs: int
    """Number of jobs with runs, as of the last round."""
    examined: int
    """Number of those whose history has been examined."""
    summary: str


class AnomalyRun(ResponseModel):
    """A run that an anomaly is about."""

    execution_id: str
    scheduled_time: str
    status: str
    duration_ms: float | None
    error: str
    cause_line: NotRequired[str]
    """The line that explains the failure, such as a line of the log."""


class HourFailures(ResponseModel):
    """The runs and failures at one hour of the day, in the job's time zone."""

    hour: int
    runs: int
    failed: int


class AnomalyRuns(ResponseModel):
    """The runs that an anomaly is about, and all runs of its period by hour of the day."""

    total: int
    runs: list[AnomalyRun]
    """The latest 1,000 of them, newest first."""
    hours: list[HourFailures]


class Verdict(ResponseModel):
    """A summary of how many of a job's runs were outside the expected range."""

    unusual: int
    """Number of runs outside the expected range."""
    latest: int
    """Number of consecutive most recent runs that were outside the expected range."""
    words: str
    """A summary of the verdict."""


class Anomalies(JobIdentity):
    """A job's latest runs, as scored by an anomaly detector.

    A `score` of 1 is the edge of the expected range.
    """

    imported: bool
    timezone: NotRequired[Annotated[str, Field(default="")]]
    """The job's time zone. Empty for an imported job."""
    detector: str
    metric: NotRequired[Annotated[str, Field(default="")]]
    """The metric that was scored. Empty for the runs themselves."""
    unit: str
    least: int
    """Minimum number of runs that the detector needs."""
    enough: bool
    """Whether the job has enough runs for the detector to compute an expected range."""
    verdict: Verdict
    detectors: list[dict[str, Any]]
    runs: list[dict[str, Any]]
    deploys: list[dict[str, Any]]
    findings: list[Finding]
