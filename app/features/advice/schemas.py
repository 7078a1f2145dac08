"""API models for job recommendations and for balancing start times across jobs."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from app.features.jobs.schemas import Job
from engine.model.jobs.part_fields import RetryPolicy

TRIAL_RUNS: Final = 7
TRIAL_RUNS_MIN: Final = 4
TRIAL_RUNS_MAX: Final = 100

Part = Literal["schedule", "retry", "timeout", "overlap", "version"]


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

    The savings are fractions. For a time at which the job has not run, `judged` is 0 and `holds`
    is false.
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


class RecommendationGain(ResponseModel):
    """The estimated failed runs, milliseconds and retries that a change saves in 30 days.

    `time_ms` is the time from the scheduled time to the end of a run, summed over all runs. A
    negative value is a cost of the change. These are rates: a short history supports them only
    for the next `gain_period_s`.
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
    needs_trial: bool
    """Whether the job's history does not show how it does at the suggested time."""
    allows_trial: NotRequired[Annotated[bool, Field(default=True)]]
    """False for a job with `covers`, and in a chain that shares one schedule."""


class RecommendedRetries(ResponseModel):
    """A recommended retry policy, with the results of each attempt as evidence.

    `attempts` counts how often each retry was `tried`, and how often it succeeded (`cured`).
    """

    current: RetryPolicy
    suggested: RetryPolicy
    attempts: list[dict[str, int]]


class RunGroup(ResponseModel):
    """A number of runs, how many of them failed, and the median duration of the others."""

    runs: int
    failed: int
    median_ms: float | None


class ClaimedEffect(ResponseModel):
    """A ratio of durations or a difference of failure rates, with its 95% range."""

    measure: Literal["duration", "failures"]
    value: float
    low: float
    high: float
    episodes: int
    """The number of separate occasions on which it was seen. One outage counts once."""


class RecommendationEvidence(ResponseModel):
    """The runs behind a recommendation: those that meet a condition, and the others.

    `sql` is a query for the same runs, whose column `affected` splits them.
    """

    condition: str
    affected: RunGroup
    others: RunGroup
    sql: str
    effects: list[ClaimedEffect]


class RankedRecommendation(ResponseModel):
    """One recommended change to a version of a job.

    `part` is the `part` with which the recommendation is applied or dismissed.
    """

    job_id: str
    job_name: str
    namespace: str
    version: int
    enabled: bool
    runs: int
    part: Part
    title: str
    reason: str
    change: dict[str, Any]
    """A merge patch for the job. Empty if no single setting fixes the problem."""
    managed_in_git: bool
    """Whether the job comes from a Git repository, so that `change` belongs in its file."""
    dismissed: bool
    evidence: RecommendationEvidence | None
    gain: RecommendationGain
    gain_range: list[RecommendationGain]
    """The two ends of the gain's 95% range."""
    gain_period_s: int
    urgent: bool
    """Whether the job is failing now, and the change would prevent failures."""
    group: str
    """If not empty, recommendations with the same value are the same advice for different jobs."""
    chart: dict[str, Any] | None
    """The runs behind the recommendation, as a chart of a report."""
    schedule: RecommendedSchedule | None
    retry: RecommendedRetries | None


class AppliedRecommendation(ResponseModel):
    """An applied recommendation that is still the newest version of its job."""

    job_id: str
    job_name: str
    namespace: str
    version: int
    previous_version: int
    """The version to roll back to in order to undo the change."""
    at: str
    by: str
    reason: str
    predicted_gain: RecommendationGain | None
    measured_gain: RecommendationGain | None
    """The real gain, once there are three runs before and after the change."""
    measured_runs: int
    gain_period_s: int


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
    recommendations: list[RankedRecommendation]
    """The job's recommendations of every kind, including dismissed ones."""
    applied: AppliedRecommendation | None
    last_trial: str
    """How the job's latest trial ended. Empty if none has."""
    allows_trial: NotRequired[Annotated[bool, Field(default=True)]]
    """False for a job with `covers`, and in a chain that shares one schedule."""


class TrialRequest(ApiModel):
    """A request to try another time for half of a job's runs."""

    schedule: str = ""
    """The schedule to try. By default, the recommended one."""
    hours: str = ""
    """The hours in which the moved runs may start, such as 01:00-06:00."""
    runs: int = Field(TRIAL_RUNS, ge=TRIAL_RUNS_MIN, le=TRIAL_RUNS_MAX)
    """The number of runs at each time after which the trial is judged."""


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


class RankedRecommendations(ResponseModel):
    """Recommendations across jobs: urgent ones, then by the failed runs, time and retries saved."""

    recommendations: list[RankedRecommendation]
    dismissed: NotRequired[list[RankedRecommendation]]
    """Up to 500 dismissed recommendations that would otherwise be listed."""
    analyzed: int
    """Number of jobs that were analyzed."""
    truncated: bool
    """Whether the first analysis is still running, or there are more than 500 recommendations."""
    failed: list[str]
    """The jobs whose analysis failed, as `namespace/name`. The node's log has the errors."""
    applied: list[AppliedRecommendation]
    """The latest 25 applied recommendations that can still be undone."""
    trials: list[str]
    """The IDs of the jobs that have a trial in progress."""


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


class JobToBalance(ApiModel):
    """A job to move. If the version that the user saw is omitted, any version is accepted."""

    id: str
    version: int | None = None


class BalanceRequest(ApiModel):
    """A request to apply a balancing plan, for all jobs or for the listed job versions."""

    jobs: list[JobToBalance] | None = None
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
