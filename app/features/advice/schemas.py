"""API models for job recommendations and for balancing start times across jobs."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from app.features.jobs.schemas import Job, RetryPolicy


class TimeSlot(ResponseModel):
    """A job's results for one hour of the day, in the job's time zone.

    `score` ranges from 0 to 1. `load` is in run starts per minute.
    """

    hour: int
    score: float
    success_rate: float
    success_low: float
    """Lower bound of the 95% confidence interval of the success rate."""
    runs: int
    failures: int
    duration_ms: float | None
    lateness_ms: float | None
    load: float


class AdviceBackTest(ResponseModel):
    """How a recommendation performed on runs that were not used to derive it.

    The savings are fractions.
    """

    learned: int
    """Number of runs from which the recommendation was derived."""
    judged: int
    """Number of other runs on which the recommendation was tested."""
    holds: bool
    time_saved: float
    failures_saved: float
    agreement: float


class RetrySuggestion(ResponseModel):
    """A recommended retry policy, or the reason why none is recommended."""

    suggested: RetryPolicy | None
    why: str
    cures: list[dict[str, int]]
    """For each `attempt` number, how often it was `tried` and how often it succeeded (`cured`)."""


class Recommendations(ResponseModel):
    """All recommendations derived from a job's run history.

    `confidence` is the fraction of resamples of the history that agree with the recommendation.
    """

    job_id: str
    version: int
    runs: int
    enough: bool
    """Whether the job has enough runs for a recommendation."""
    schedule: str
    timezone: str
    optimal_time_slots: list[TimeSlot]
    suggested_schedule: str | None
    why: str
    insights: list[str]
    confidence: float
    retry: RetrySuggestion
    backtest: AdviceBackTest | None
    next_today: list[dict[str, str]]
    next_suggested: list[dict[str, str]]


class Outlook(ResponseModel):
    """The estimated results of a schedule over a past period.

    Estimates are null if there is no data for the hours in which the schedule fires.
    """

    schedule: str
    fires: int
    failing: float | None
    turnaround_ms: float | None
    by_hour: list[int]


class WhatIf(ResponseModel):
    """A simulation of a job's last 30 days with the recommended schedule.

    `gone` and `added` list the fire times that would be removed and added.
    """

    job_id: str
    since: str
    until: str
    why: str
    today: Outlook
    suggested: Outlook | None
    gone: list[str]
    """The fire times that the change removes."""
    added: list[str]


class AppliedAdvice(ResponseModel):
    """A job after recommendations were applied to it.

    `rolled_back_by` is the request that undoes the change.
    """

    job: Job
    previous_version: int
    new_version: int
    rolled_back_by: str


class RecommendationGain(ResponseModel):
    """The estimated failed runs, milliseconds and retries that a change saves in 30 days.

    `time_ms` is the time from the scheduled time to the end of a run, summed over all runs. A
    negative value is a cost of the change.
    """

    failures: int
    time_ms: int
    retries: int


class RecommendedSchedule(ResponseModel):
    """A recommended schedule, with the job's results in each hour of the day as evidence.

    Hours are in `timezone`. `tested_runs` is the number of later runs on which it was verified.
    """

    current: str
    suggested: str
    timezone: str
    removed_hours: list[int]
    added_hours: list[int]
    hours: list[TimeSlot]
    tested_runs: int


class RecommendedRetries(ResponseModel):
    """A recommended retry policy, with the results of each attempt as evidence.

    `attempts` counts how often each retry was `tried`, and how often it succeeded (`cured`).
    """

    current: RetryPolicy
    suggested: RetryPolicy
    attempts: list[dict[str, int]]


class RankedRecommendation(ResponseModel):
    """One recommended change to a version of a job.

    `part` names the field that is set, and is the `part` with which the change is applied.
    """

    job_id: str
    job_name: str
    namespace: str
    version: int
    enabled: bool
    runs: int
    part: Literal["schedule", "retry"]
    reason: str
    gain: RecommendationGain
    schedule: RecommendedSchedule | None
    retry: RecommendedRetries | None


class AppliedRecommendation(ResponseModel):
    """An applied recommendation that is still the newest version of its job."""

    job_id: str
    job_name: str
    namespace: str
    version: int
    at: str
    by: str
    reason: str


class RankedRecommendations(ResponseModel):
    """Recommendations across jobs, ranked by the failed runs, then the time and retries saved."""

    recommendations: list[RankedRecommendation]
    analyzed: int
    """Number of jobs that were analyzed in full."""
    truncated: bool
    """Whether more jobs may have a recommendation than were analyzed."""
    applied: list[AppliedRecommendation]
    """The latest 25 applied recommendations that can still be undone."""


class BalancePeak(ResponseModel):
    """The peak load of one week, measured by its busiest minutes."""

    starts: int
    load: int
    at: str | None
    per_minute: list[int]


class BalanceMove(ResponseModel):
    """A proposal to start a job later within its start window, keeping the window's end."""

    job_id: str
    job_name: str
    namespace: str
    version: int
    minutes: int
    schedule: str
    new_schedule: str
    window: str
    new_window: str


class BalanceBatch(ResponseModel):
    """A batch of job start time changes that were applied together to spread load."""

    batch: str
    at: str
    by: str
    moved: int
    undoable: int


class BalancePlan(ResponseModel):
    """A plan to spread out jobs that start in the same minute, with peaks before and after.

    `per_minute` covers the day that has the busiest minute under the current schedules, starting at
    00:00 UTC.
    """

    since: str
    jobs: int
    windows: int
    steady_per_minute: float
    why: str
    day: str
    before: BalancePeak
    after: BalancePeak
    moves: list[BalanceMove]
    batches: list[BalanceBatch]


class BalanceRequest(ApiModel):
    """A request to apply a balancing plan, for all jobs or for the listed job versions."""

    jobs: list[dict[str, Any]] | None = Field(
        None,
        description=(
            'Jobs to move, each as {"id": ..., "version": ...}. If the version is omitted, '
            "any version is accepted."
        ),
    )
    switched_off: bool = False
    namespace: str | None = None


class BalanceUndo(ApiModel):
    """A request to undo a batch of start time changes made by load balancing."""

    batch: str


class BalanceDone(ResponseModel):
    """The jobs that a balancing request changed, and those that it skipped with reasons."""

    batch: str
    changed: list[dict[str, Any]]
    skipped: list[dict[str, Any]]
