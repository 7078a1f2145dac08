"""Per-job Prometheus metrics of runs, derived from the Raft log.

Each log entry is counted only by the node that owned scheduling when it was committed. Sums over
all nodes therefore give cluster totals, even across leader changes, and nothing is counted again
when a node replays its log at startup. Only the leader exports a job's current state.

Jobs get their own labels up to a limit, oldest first. All other jobs share one series.
"""

from __future__ import annotations

import threading
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from itertools import accumulate
from typing import Final

import structlog
from prometheus_client.core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    HistogramMetricFamily,
    Metric,
)
from prometheus_client.registry import Collector

from engine.core.clock import Clock
from engine.core.ids import Instant, JobId
from engine.model.jobs.job import Job
from engine.model.runs.execution import Status, Trigger
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.report import AttemptReport
from engine.state.messages import Committed
from engine.state.messages.executions import (
    AttemptBegun,
    ExecutionAdded,
    ExecutionEnded,
    FiresSkipped,
)
from engine.state.view import View

log = structlog.get_logger(__name__)

LABELS: Final = ("job_id", "job_name")
OVERFLOW_LABELS: Final = ("", "")
"""The label values shared by all jobs beyond the limit."""

DURATIONS_S: Final = (0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1800)
LATENESS_S: Final = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5, 15, 60, 300)
INITIAL_STATUSES: Final = (Status.SUCCESS.value, Status.FAILED.value)
"""Statuses exported from the first scrape, as are retries.

A counter that only appears with the first failure would hide that failure.
"""
JOB_METRICS_MAX: Final = 20
"""The number of a job's reported metrics that get a series, in the order of their names."""
_NO_VALUES: Final[Mapping[str, float]] = {}
_US: Final = 1e6
_SCHEDULE, _SUCCESS, _MARKED_WRONG = Trigger.SCHEDULE, Status.SUCCESS, Reason.MARKED_WRONG


class _Histogram:
    """A minimal histogram of durations in seconds."""

    __slots__ = ("bounds", "counts", "total")

    def __init__(self, bounds: tuple[float, ...]):
        self.bounds = bounds
        self.counts = [0] * (len(bounds) + 1)
        self.total = 0.0

    def add(self, seconds: float) -> None:
        self.counts[bisect_left(self.bounds, seconds)] += 1
        self.total += seconds

    def buckets(self) -> list[tuple[str, float]]:
        names = [*(str(float(bound)) for bound in self.bounds), "+Inf"]
        return list(zip(names, accumulate(self.counts), strict=True))


class _JobCounters:
    """This node's run counters for one job, or for all jobs beyond the label limit."""

    __slots__ = ("durations", "ended", "late_us", "missed_us", "retries", "succeeded_us", "values")

    def __init__(self) -> None:
        self.ended: dict[str, int] = dict.fromkeys(INITIAL_STATUSES, 0)
        self.durations = _Histogram(DURATIONS_S)
        self.retries = 0
        self.late_us: int | None = None
        self.missed_us: Instant = 0
        self.succeeded_us: Instant = 0
        self.values: Mapping[str, float] = _NO_VALUES
        """The metrics, CPU time and peak memory of the last successful run."""

    def add(self, other: _JobCounters) -> None:
        """Add the counters of a job that no longer has its own labels."""
        for status, count in other.ended.items():
            self.ended[status] = self.ended.get(status, 0) + count
        for index, count in enumerate(other.durations.counts):
            self.durations.counts[index] += count
        self.durations.total += other.durations.total
        self.retries += other.retries


type _Rows = Collection[tuple[tuple[str, str], _JobCounters]]
"""Pairs of label values and the run counters for them."""


class RunMetrics(Collector):
    """Counts runs as a Raft log subscriber, and exports them as a Prometheus collector.

    Args:
        view: the cluster state.
        clock: decides which pauses are active.
        epoch: returns the epoch in which this node owns scheduling, or 0 if it does not.
        jobs_max: the maximum number of jobs with their own series.
        successes: returns when jobs last succeeded, from the history; called once per leadership.
        last_metrics: returns the values of those runs as (job, name, value), likewise.
    """

    def __init__(
        self,
        view: View,
        clock: Clock,
        *,
        epoch: Callable[[], int],
        jobs_max: int,
        successes: Callable[[Collection[JobId]], Mapping[JobId, Instant]] = lambda _: {},
        last_metrics: Callable[
            [Collection[JobId]], Iterable[tuple[JobId, str, float]]
        ] = lambda _: (),
    ):
        self._view = view
        self._clock = clock
        self._epoch = epoch
        self._jobs_max = jobs_max
        self._successes = successes
        self._last_metrics = last_metrics
        self._own_epoch = self._loaded_epoch = 0
        self._lock = threading.Lock()
        self._runs: dict[JobId, _JobCounters] = {}
        self._other_jobs = _JobCounters()
        self._late = _Histogram(LATENESS_S)
        self._scheduled = self._missed = 0

    # ---- counting, in the tick thread --------------------------------------------------------

    def on_committed(self, committed: Committed) -> None:
        """Count the events of a committed log entry, if this node owns scheduling."""
        if not committed.events:
            return
        epoch = self._epoch()
        if epoch and epoch != self._own_epoch:
            self._own_epoch = epoch
            for runs in (*self._runs.copy().values(), self._other_jobs):
                runs.late_us = None  # another node has started runs since
        if self._own_epoch != self._view.epoch:
            return
        with self._lock:
            for event in committed.events:
                kind = type(event)
                if kind is AttemptBegun:
                    self._on_attempt_begun(event)  # type: ignore[arg-type]  # exact type, for speed
                elif kind is ExecutionEnded:
                    self._on_execution_ended(event)  # type: ignore[arg-type]  # as above
                elif kind is FiresSkipped:
                    self._on_fires_skipped(event, committed.at)  # type: ignore[arg-type]  # as above
                elif kind is ExecutionAdded:
                    self._scheduled += event.claimed  # type: ignore[attr-defined]  # as above

    def _counters_for(self, job_id: JobId) -> _JobCounters:
        runs = self._runs.get(job_id)
        if runs is not None:
            return runs
        if len(self._runs) >= self._jobs_max:
            return self._other_jobs
        runs = self._runs[job_id] = _JobCounters()
        return runs

    def _on_attempt_begun(self, event: AttemptBegun) -> None:
        execution = event.execution
        self._scheduled += event.claimed
        if execution.attempt > 1:
            self._counters_for(execution.job_id).retries += 1
        elif execution.trigger is _SCHEDULE:
            planned_us = execution.planned_us or execution.scheduled_us
            late_us = max(0, execution.started_us - planned_us)
            self._late.add(late_us / _US)
            self._counters_for(execution.job_id).late_us = late_us

    def _on_execution_ended(self, event: ExecutionEnded) -> None:
        if event.reason_code is _MARKED_WRONG:  # not a run
            return
        execution, runs = event.execution, self._counters_for(event.execution.job_id)
        status = event.status  # already a string
        runs.ended[status] = runs.ended.get(status, 0) + 1
        if execution.started_us:
            runs.durations.add((event.completed_us - execution.started_us) / _US)
        if status is _SUCCESS:
            runs.succeeded_us = event.completed_us
            report = event.result.report if event.result else None
            runs.values = _values_of(report) if report else _NO_VALUES
        elif event.outcome is Outcome.MISSED:
            self._missed += 1
            runs.missed_us = event.completed_us

    def _on_fires_skipped(self, event: FiresSkipped, skipped_us: Instant) -> None:
        runs = self._counters_for(event.job.id)
        status = Status.SKIPPED.value
        runs.ended[status] = runs.ended.get(status, 0) + event.fires
        if event.outcome is Outcome.MISSED:
            self._missed += event.fires
            runs.missed_us = skipped_us

    # ---- exporting, in the scrape's thread ----

    def collect(self) -> Iterator[Metric]:
        """Yield all run metrics for the jobs that currently exist."""
        jobs = self._view.oldest_jobs(self._jobs_max)
        epoch = self._epoch()
        with self._lock:
            self._limit_labels_to(jobs)
        if epoch and epoch != self._loaded_epoch and self._load_last_successes(jobs):
            self._loaded_epoch = epoch
        # No lock: only one thread counts, and anything that it adds now is in the next scrape.
        rows = [(_labels(job), self._counters_for(job.id)) for job in jobs]
        yield from _counter_metrics([*rows, (OVERFLOW_LABELS, self._other_jobs)])
        yield from self._totals()
        if epoch:
            yield from self._state_gauges(jobs)
            yield from _last_run_gauges([*rows, (OVERFLOW_LABELS, self._other_jobs)])
            yield from _value_gauges(rows)

    def describe(self) -> Iterator[Metric]:
        """Describe no metrics, so that registration does not query the node before it starts."""
        return iter(())

    def _limit_labels_to(self, jobs: Collection[Job]) -> None:
        """Keep separate counters for exactly these jobs."""
        job_ids = {job.id for job in jobs}
        for job_id in [job_id for job_id in self._runs if job_id not in job_ids]:
            runs = self._runs.pop(job_id)
            if self._view.job(job_id) is not None:
                self._other_jobs.add(runs)
        for job_id in job_ids:
            self._counters_for(job_id)

    def _load_last_successes(self, jobs: Collection[Job]) -> bool:
        """Load the jobs' last successes from the history, and return whether that worked."""
        job_ids = [job.id for job in jobs]
        values: dict[JobId, dict[str, float]] = defaultdict(dict)
        try:
            successes = self._successes(job_ids) if jobs else {}
            for job_id, name, value in self._last_metrics(job_ids) if successes else ():
                values[job_id][name] = value
        except Exception as error:  # without the history, all other metrics still work
            log.warning("last job successes not loaded", error=str(error))
            return False
        with self._lock:
            for job_id, succeeded_us in successes.items():
                runs = self._counters_for(job_id)
                if succeeded_us > runs.succeeded_us:
                    runs.succeeded_us, runs.values = succeeded_us, values[job_id]
        return True

    def _totals(self) -> Iterator[Metric]:
        yield CounterMetricFamily(
            "chronos_scheduled_runs",
            "Number of fire times that resulted in a run.",
            value=self._scheduled,
        )
        yield CounterMetricFamily(
            "chronos_missed_runs",
            "Number of fire times that were missed and will not be caught up.",
            value=self._missed,
        )
        yield HistogramMetricFamily(
            "chronos_execution_lateness_seconds",
            "Delay until a run starts, from its fire time, its random start within the "
            "window, or the end of its dependencies.",
            buckets=self._late.buckets(),
            sum_value=self._late.total,
        )

    def _state_gauges(self, jobs: Collection[Job]) -> Iterator[Metric]:
        """Yield each job's health, consecutive failures and next fire time."""
        failures = _gauge(
            "consecutive_failures",
            "Failed runs since a job's last success or, if there are none, missed runs.",
        )
        following = _gauge("next_run_timestamp_seconds", "Unix time of the job's next fire time.")
        states = GaugeMetricFamily(
            "chronos_job_health", "1 for the job's current health.", labels=(*LABELS, "health")
        )
        health_of = self._view.health_lookup(self._clock.now_us())
        for job in jobs:
            next_us = self._view.next_us(job.id)
            health = health_of(job)
            states.add_metric((*_labels(job), health.value), 1)
            if job.enabled or health.is_failing:
                failures.add_metric(
                    _labels(job), self._view.streak(job.id) if health.is_failing else 0
                )
            if next_us is not None:
                following.add_metric(_labels(job), next_us / _US)
        yield from (states, failures, following)


def _last_run_gauges(rows: _Rows) -> Iterator[Metric]:
    """Yield each job's last success time, last lateness and last missed time."""
    success = _gauge(
        "last_success_timestamp_seconds",
        "Unix time at which the job's last successful run ended; absent if over a year ago.",
    )
    late = _gauge("lateness_seconds", "Seconds by which the job's last scheduled run started late.")
    missed = _gauge(
        "last_missed_timestamp_seconds",
        "Unix time at which the job last missed a fire time, under the current leader.",
    )
    for labels, runs in rows:
        if runs.succeeded_us and labels != OVERFLOW_LABELS:
            success.add_metric(labels, runs.succeeded_us / _US)
        if runs.late_us is not None:
            late.add_metric(labels, runs.late_us / _US)
        if runs.missed_us:
            missed.add_metric(labels, runs.missed_us / _US)
    yield from (success, late, missed)


def _values_of(report: AttemptReport) -> dict[str, float]:
    """Return an attempt's metrics, CPU time and peak memory, by their names in the history."""
    cpu_ms = None if report.cpu_us is None else report.cpu_us / 1000
    values = {"cpu_ms": cpu_ms, "peak_memory_bytes": report.peak_memory_bytes, **report.metrics}
    return {name: value for name, value in values.items() if value is not None}


def _value_gauges(rows: _Rows) -> Iterator[Metric]:
    """Yield the metrics, CPU time and peak memory of each job's last successful run."""
    cpu = _gauge("cpu_seconds", "CPU time of the job's last successful run.")
    memory = _gauge("peak_memory_bytes", "Peak memory of the job's last successful run.")
    reported = GaugeMetricFamily(
        "chronos_job_metric",
        "A metric that the job's last successful run reported.",
        labels=(*LABELS, "metric"),
    )
    for labels, runs in rows:
        values = dict(runs.values)
        if "cpu_ms" in values:
            cpu.add_metric(labels, values.pop("cpu_ms") / 1000)
        if "peak_memory_bytes" in values:
            memory.add_metric(labels, values.pop("peak_memory_bytes"))
        for name in sorted(values)[:JOB_METRICS_MAX]:
            reported.add_metric((*labels, name), values[name])
    yield from (cpu, memory, reported)


def _counter_metrics(rows: _Rows) -> Iterator[Metric]:
    ended = CounterMetricFamily(
        "chronos_executions", "Number of finished runs and skipped fire times.", labels=_WITH_STATUS
    )
    retries = CounterMetricFamily(
        "chronos_execution_retries",
        "Number of attempts after the first attempt of a run.",
        labels=LABELS,
    )
    durations = HistogramMetricFamily(
        "chronos_execution_duration_seconds",
        "Time from the start of a run to its end, including retries.",
        labels=LABELS,
    )
    for labels, runs in rows:
        for status, count in runs.ended.copy().items():
            ended.add_metric((*labels, status), count)
        retries.add_metric(labels, runs.retries)
        if any(runs.durations.counts):
            durations.add_metric(labels, runs.durations.buckets(), runs.durations.total)
    yield from (ended, retries, durations)


_WITH_STATUS: Final = (*LABELS, "status")


def _gauge(name: str, help_text: str) -> GaugeMetricFamily:
    return GaugeMetricFamily(f"chronos_job_{name}", help_text, labels=LABELS)


def _labels(job: Job) -> tuple[str, str]:
    """Return a job's ID and display name, which omits the namespace if it is `default`."""
    name = job.name if job.namespace == "default" else f"{job.namespace}/{job.name}"
    return job.id, name
