"""API models for forecasts of load, duration and risk, and for their model cards."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, JobIdentity, ResponseModel


class ForecastJob(JobIdentity):
    """A job that a forecast refers to. The names are empty if the job no longer exists."""


class ModelCard(ResponseModel):
    """A model card: one training of a forecast model, its test results and its verdict.

    The verdict determines whether the model's forecasts are shown.
    """

    id: str
    kind: Literal["load_runs", "load_busy", "duration", "fails", "slow"]
    job_id: str
    job_name: str
    namespace: str
    version: int
    trained_at: str
    data_since: str | None
    data_until: str | None
    rows: int
    algorithm: str
    verdict: Literal["shown", "baseline", "not_shown", "not_enough_data"]
    why: str
    metrics: dict[str, float]
    withdrawn_at: NotRequired[Annotated[str | None, Field(default=None)]]
    """Since when a model that was in use has lost to its baseline. Only the latest version has
    this.
    """


class ModelDetail(ModelCard):
    """A model card with its detailed numbers and all versions of that model, newest first."""

    numbers: dict[str, list[float]]
    versions: list[ModelCard]


class Models(ResponseModel):
    """The latest model cards, and the training requests that are waiting."""

    models: list[ModelCard]
    total: int
    next_cursor: str | None
    training: list[dict[str, Any]]


class ForecastPoint(ResponseModel):
    """A forecast value at one point in time, with its 90% prediction interval."""

    at: str
    mean: float
    low: float
    high: float


class Load(ResponseModel):
    """Past and forecast hourly load. `card` is null until the model is first trained."""

    kind: str
    unit: str
    card: ModelCard | None
    history: list[dict[str, Any]]
    points: list[ForecastPoint]


class LoadForecast(ResponseModel):
    """A load forecast for the jobs that have at least two weeks of history.

    `young` counts the jobs that have less.
    """

    horizon: str
    jobs: int
    young: int
    """Number of jobs that are too new to be part of the forecast."""
    measures: list[Load]


class JobForecast(JobIdentity):
    """The forecast load and run durations of one job."""

    enabled: bool
    timezone: str
    horizon: str
    load: Load
    duration_card: ModelCard | None
    runs: list[ForecastPoint]


class PastForecastPoint(ForecastPoint):
    """A forecast for a past run or hour, beside the actual value."""

    actual: float


class ForecastAccuracy(ResponseModel):
    """Past forecasts compared with what happened.

    They are not stored, but recomputed for each day from the data that was available before it.
    """

    kind: Literal["load_runs", "load_busy", "duration"]
    unit: str
    method: str
    """How the past forecasts were computed."""
    tested: int
    """The number of runs or hours that had a forecast."""
    coverage: float | None
    """The fraction of them that was within the 90% interval."""
    mean_error: float | None
    """The mean absolute error, in `unit`."""
    points: list[PastForecastPoint]
    """The forecasts, oldest first. Of over 1,500, an even sample is listed."""


class RiskReason(ResponseModel):
    """A factor in a risk prediction.

    `weight` is in log-odds: positive values raise the risk and negative values lower it.
    """

    text: str
    weight: float


class JobRisk(ResponseModel):
    """The probability that a job's next run fails or is slow.

    The probability is null if the model makes no prediction, unless the last three runs failed.
    """

    outcome: Literal["fails", "slow"]
    job_id: str
    job_name: str
    namespace: str
    enabled: bool
    timezone: str
    next_run: str | None
    probability: float | None
    base_rate: float | None
    reasons: list[RiskReason]
    why: str
    card: ModelCard | None


class JobRisks(ResponseModel):
    """The risks that a job's next run fails and that it is slow."""

    job_id: str
    risks: list[JobRisk]


class Risks(ResponseModel):
    """The risks of upcoming runs, highest first.

    `silent` counts the models that make no prediction.
    """

    risks: list[JobRisk]
    total: int
    next_cursor: str | None
    silent: int
    """Number of jobs that have a model, but currently no prediction."""


BatchStage = Annotated[
    Literal["upcoming", "running", "finished"],
    Field(description="With `finished`, the times are real ones and not forecasts."),
]


class BatchRun(ResponseModel):
    """The median start of one run in a batch, and its median and 90th percentile finish."""

    begins: str
    p50: str
    p90: str
    stage: NotRequired[BatchStage]


class BatchJobEnd(ForecastJob):
    """The forecast end of one job in a batch of jobs.

    The job finishes by `p50` on half of all nights, and by `p90` on nine nights out of ten.
    """

    begins: str
    p50: str
    p90: str
    fires: int
    stage: NotRequired[BatchStage]
    runs: NotRequired[Annotated[list[BatchRun], Field(default=[])]]
    """The job's last 50 runs, except those that are likely to be skipped."""


class BatchDecider(ForecastJob):
    """A job that finishes last in its batch in the fraction `share` of the simulations."""

    share: float


class BatchLevelShift(ForecastJob):
    """A job whose durations changed. The forecast uses its new level."""

    summary: str


class BatchWarning(ForecastJob):
    """A job that may not run, or that has a dependency which the forecast leaves out."""

    summary: str


class BatchForecast(ResponseModel):
    """A forecast of when a batch of jobs will finish.

    Runs that have finished count with their real end. If there is no forecast, the times are null
    and `why` gives the reason.
    """

    since: str
    until: str
    by: str | None
    p5: NotRequired[str | None]
    """Start of the 90% interval of the finish time."""
    p50: str | None
    p90: str | None
    p95: NotRequired[str | None]
    """End of the 90% interval of the finish time."""
    finished: NotRequired[bool]
    """Whether no run is left, so that `p50` is the real end."""
    by_share: float | None
    """Probability of finishing by the deadline. Null if there is no deadline."""
    jobs: int
    fires: int
    switched_off: int
    """Number of selected jobs that are disabled."""
    deciders: list[BatchDecider]
    unknown: list[ForecastJob]
    level_shifts: NotRequired[list[BatchLevelShift]]
    warnings: NotRequired[list[BatchWarning]]
    ends: list[BatchJobEnd]
    """The forecast for each job in the batch, ordered by start time."""
    all_day: list[ForecastJob]
    """Jobs that are excluded from the batch because they run throughout the day."""
    why: str


class Training(ApiModel):
    """A request to train the forecast models of one job or of all jobs."""

    job: str | None = None
    """The job, by ID or as namespace/name. Omit it to train all models."""


class TrainingAsked(ResponseModel):
    """A request to train forecast models that is waiting for the leader to process it."""

    job_id: str
    requested_at: str
