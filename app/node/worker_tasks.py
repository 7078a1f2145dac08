"""The requests and responses that a node exchanges with its subprocesses.

They are defined apart from the subprocesses' code, because the statistics and model libraries take
seconds and several hundred MiB to import. Only the subprocesses pay that cost.
"""

from __future__ import annotations

from typing import Final

import msgspec

from analytics.reports.document import Report
from engine.core.ids import Instant, JobId
from engine.model.jobs.job import MetricGoal, Sensitivity

ESTABLISHED_AFTER_US: Final = 14 * 86_400_000_000
"""Age (two weeks) from which a job counts towards the cluster's load. Newer ones lack a pattern."""
DETECTOR_RUNS_MIN: Final = 8
"""The fewest runs of a job that any built-in anomaly detector needs."""


class JobDirectory(msgspec.Struct):
    """The time zones of jobs that are not in UTC, and all jobs' names, namespaces and targets."""

    zones: dict[JobId, str]
    names: dict[JobId, str]
    namespaces: dict[JobId, str]
    hosts: dict[JobId, str]
    sensitivities: dict[JobId, Sensitivity] = {}
    """The anomaly sensitivity of the jobs for which it is not the default."""
    goals: dict[JobId, tuple[MetricGoal, ...]] = {}
    """The bounds and directions of the jobs and workflow steps that have any."""


class AnomalyRequest(msgspec.Struct):
    """A request for one round of anomaly detection.

    `jobs` is None if no job has changed since the previous request to the same process.
    """

    now_us: Instant
    jobs: JobDirectory | None


class TrainingRequest(msgspec.Struct):
    """A request to train models, with the time, the existing jobs and their non-UTC zones.

    `only` names the jobs to train. If it is empty, the cluster's models and all jobs' are trained.
    """

    now_us: Instant
    jobs: list[JobId]
    zones: dict[JobId, str]
    only: list[JobId]
    with_dependencies: frozenset[JobId] = frozenset()


class RenderRequest(msgspec.Struct, frozen=True):
    """A request to render a report in a format. For CSV and Parquet, `table` may select one."""

    report: Report
    form: str
    table: str | None = None


class RenderedReport(msgspec.Struct, frozen=True):
    """A rendered report as bytes, with its media type and file name suffix."""

    data: bytes
    media: str
    suffix: str


class BatchPart(msgspec.Struct, frozen=True):
    """A job's remaining work in a batch: its upcoming fire times and its open run.

    `open_us` is when the open run started, or when it will be retried. `after` lists the jobs that
    its runs wait for. The fire times of runs that are waiting for those count as upcoming.
    `is_member` is false for a job that is outside the batch, but that the batch waits for.
    `planned_starts` has the fire times that a start window delays.
    """

    job_id: JobId
    fires: list[Instant]
    open_us: Instant | None
    forbids_overlap: bool
    after: list[JobId]
    waits_for_all: bool = True
    is_member: bool = True
    timezone: str = "UTC"
    planned_starts: dict[Instant, Instant] = msgspec.field(default_factory=dict)


class BatchForecastRequest(msgspec.Struct, frozen=True):
    """A request to forecast when a batch of runs with a deadline will end."""

    key: str
    now_us: Instant
    by_us: Instant
    parts: list[BatchPart]


class BatchEnd(msgspec.Struct, frozen=True):
    """The forecast end of a batch, as its 10th, 50th and 90th percentiles.

    `late` is the probability of missing the deadline, and `last` is the job that usually ends last.
    """

    key: str
    late: float
    p10: Instant
    p50: Instant
    p90: Instant
    last: JobId


def established_before_us(now_us: Instant) -> Instant:
    """Return the time by which a job must have run to count towards the cluster's load."""
    return now_us - ESTABLISHED_AFTER_US


class EmbeddingRequest(msgspec.Struct, frozen=True):
    """A request to embed texts with a model, given as a Hugging Face name or a directory."""

    model: str
    texts: list[str]


class Vectors(msgspec.Struct, frozen=True):
    """The embeddings of some texts, in order, as rows of `width` little-endian floats."""

    width: int
    data: bytes
