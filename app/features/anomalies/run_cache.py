"""Keeps the detectors' input in memory, so that a round reads only the runs that are new."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from analytics.models.runs import Runs, metric_series, row_ranges
from analytics.shared_failures import LOOKBACK_US, QUIET_US
from app.features.anomalies.queries import RunCounts, RunReader
from engine.core.ids import Instant, JobId
from engine.history.export.exporter import export_progress
from engine.history.export.reader import FAILURES_MAX, FailureRow

CACHED_RUNS_MAX: Final = 1_000_000
"""Limit of the cache, about 70 MiB. Jobs that do not fit are read from the files again."""

type RunRecords = NDArray[np.void]
"""A structured array with the columns of `Runs`, which is smaller and faster to extend."""
_NUMBERS: Final = {
    "at_us": np.int64,
    "duration_ms": np.float64,
    "lateness_ms": np.float64,
    "failed": np.bool_,
    "attempts": np.int32,
    "version": np.int32,
    "follows_experiment": np.bool_,
    "is_scheduled": np.bool_,
    "is_repeat": np.bool_,
    "item": np.int32,
}


@dataclass(slots=True)
class JobHistory:
    """A job's latest runs, oldest first, and the same for each of its metrics."""

    records: RunRecords
    metrics: dict[str, JobHistory] = field(default_factory=dict)

    def size(self) -> int:
        """Return the number of runs and values of metrics."""
        return len(self.records) + sum(history.size() for history in self.metrics.values())

    def extend(self, new: RunRecords, most: int) -> None:
        """Add runs, and keep the latest `most` scheduled ones and as many others."""
        old = self.records
        if old.itemsize == new.itemsize:  # `concatenate` is ten times slower on structured arrays
            self.records = np.frombuffer(old.tobytes() + new.tobytes(), old.dtype)
        else:
            self.records = np.concatenate((old, new))
        if len(old) and new["at_us"][0] <= old["at_us"][-1]:  # runs can end out of order
            self.records = self.records[np.argsort(self.records["at_us"], kind="stable")]
        if len(self.records) > most:
            is_scheduled = self.records["is_scheduled"]
            kept = [np.flatnonzero(mask)[-most:] for mask in (is_scheduled, ~is_scheduled)]
            self.records = self.records[np.sort(np.concatenate(kept))]

    def runs(self, timezone: str, metric: str = "") -> Runs:
        """Return the runs in the form that detectors take."""
        records = self.records
        return Runs(
            ids=records["id"].astype(str),
            at_us=records["at_us"].copy(),
            duration_ms=records["duration_ms"].copy(),
            lateness_ms=records["lateness_ms"].copy(),
            failed=records["failed"].copy(),
            attempts=records["attempts"].astype(np.int64),
            version=records["version"].astype(np.int64),
            timezone=timezone,
            metric=metric,
            follows_experiment=records["follows_experiment"].copy(),
            is_scheduled=records["is_scheduled"].copy(),
            is_repeat=records["is_repeat"].copy(),
            item=records["item"].copy(),
        )


class RunCache:
    """The latest runs of jobs and the failures of the last 30 days, as of the last `update`.

    Args:
        export_dir: the directory of the history's exported segments.
        runs_per_job: the number of latest runs that the detectors need.

    Attributes:
        run_counts: the number of each job's runs in the whole history.
        recent_runs: the same for the last 30 days.
        last_success_us: the fire time of each job's latest success, or 0.
        failures: the latest failed runs, oldest first.
    """

    def __init__(self, export_dir: Path, runs_per_job: int):
        self._export_dir = export_dir
        self._runs_per_job = runs_per_job
        self.index = 0
        """The log index up to which the export has been read."""
        self._since_us = 0
        self._clear()

    def _clear(self) -> None:
        self.run_counts: Counter[JobId] = Counter()
        self.failures: list[FailureRow] = []
        self.recent_runs: Counter[JobId] = Counter()
        self.last_success_us: dict[JobId, Instant] = {}
        self._rows = 0
        self._jobs: dict[JobId, JobHistory] = {}  # the least recently used first
        self._in_experiments: set[JobId] = set()
        self._with_metrics: set[JobId] = set()

    def update(self, now_us: Instant) -> list[JobId]:
        """Read the runs that were exported since the last update, and return their jobs."""
        previous, since_us = self.index, now_us - LOOKBACK_US
        index = export_progress(self._export_dir)[0]
        # Setting the cluster's time back rewinds the export, and retention removes old rows.
        is_rewound = index < previous or since_us < self._since_us
        with RunReader(self._export_dir) as reader:
            reader.limit_to(0, previous)
            if self._rows and not is_rewound and reader.count() == self._rows:
                self._expire_failures(reader, since_us)
                reader.limit_to(previous, index)
            else:
                self._clear()
                reader.limit_to(0, index)
            self.index, self._since_us = index, since_us
            self._add(reader)
            reader.limit_to(previous, index)
            return reader.jobs_with_runs_after(previous)[0]

    def histories(self, jobs: Sequence[JobId]) -> dict[JobId, JobHistory]:
        """Return the latest runs of some jobs, reading those that are not cached."""
        histories = {job: self._jobs.pop(job) for job in jobs if job in self._jobs}
        if missing := [job for job in jobs if job not in histories]:
            with RunReader(self._export_dir) as reader:
                reader.limit_to(0, self.index)
                table = reader.runs(missing, self._runs_per_job, scheduled_only=False)
                for job, records in _by_job(table, missing):
                    histories[job] = JobHistory(records.copy())
                self._add_metrics(reader, missing, histories)
        # The gaps that an experiment leaves are only marked correctly when all runs are read.
        self._jobs |= {job: histories[job] for job in jobs if job not in self._in_experiments}
        self._evict()
        return histories

    def hourly_values(self, jobs: Sequence[JobId], most: int) -> dict[JobId, Runs]:
        """Read one value for each of the latest `most` hours in which each of these jobs ran."""
        with RunReader(self._export_dir) as reader:
            reader.limit_to(0, self.index)
            table = reader.job_hours(jobs, most, scheduled_only=False)
        return runs_by_job(table, jobs)

    def hourly_metrics(self, jobs: Sequence[JobId], most: int) -> dict[JobId, list[Runs]]:
        """Read the mean of each metric of these jobs, for its latest `most` hours."""
        if not (jobs := [job for job in jobs if job in self._with_metrics]):
            return {}
        with RunReader(self._export_dir) as reader:
            reader.limit_to(0, self.index)
            return metric_series(reader.metrics(jobs, most, by_hour=True))

    def _add_metrics(
        self, reader: RunReader, jobs: Sequence[JobId], histories: Mapping[JobId, JobHistory]
    ) -> None:
        if not (jobs := [job for job in jobs if job in self._with_metrics]):
            return
        table = reader.metrics(jobs, self._runs_per_job)
        records = _records(table)
        for (job, name), rows in row_ranges(table, "job_id", "metric").items():
            history = histories[job].metrics.setdefault(name, JobHistory(records[:0].copy()))
            history.extend(records[rows], self._runs_per_job)

    def _add(self, new: RunReader) -> None:
        self._rows += (rows := new.count())
        counts = new.run_counts(self._since_us)
        for job, runs, recent, *_ in counts:
            self.run_counts[job] += runs
            self.recent_runs[job] += recent
        if any(count.recent_failures for count in counts):
            self._add_failures(new.failures(self._since_us))
        self._add_successes(counts)
        with_metrics = new.jobs_with_metrics() if rows else set()
        self._with_metrics |= with_metrics
        self._in_experiments = new.jobs_in_experiments()
        for job in self._in_experiments:
            self._jobs.pop(job, None)
        if cached := [count.job_id for count in counts if count.job_id in self._jobs]:
            table = new.runs(cached, self._runs_per_job, scheduled_only=False)
            for job, records in _by_job(table, cached):
                self._jobs[job].extend(records, self._runs_per_job)
        self._add_metrics(new, sorted(with_metrics & self._jobs.keys()), self._jobs)

    def _add_failures(self, new: list[FailureRow]) -> None:
        self.failures += new
        if any(row.at_us < self.last_success_us.get(row.job_id, 0) - QUIET_US for row in new):
            # An import has added old failures, and the successes after them were read earlier.
            with RunReader(self._export_dir) as reader:
                reader.limit_to(0, self.index)
                self.failures = reader.failures(self._since_us)
        self.failures.sort(key=lambda failure: (failure.at_us, failure.job_id))
        del self.failures[:-FAILURES_MAX]

    def _add_successes(self, counts: Sequence[RunCounts]) -> None:
        """Mark the failures from which their jobs have now recovered."""
        successes_us = {}
        for job, *_, first_us, last_us in counts:
            self.last_success_us[job] = max(last_us, self.last_success_us.get(job, 0))
            successes_us[job] = first_us, self.last_success_us[job]
        for index, failure in enumerate(self.failures):
            for at_us in successes_us.get(failure.job_id, ()):
                if failure.at_us < at_us < (failure.recovered_us or math.inf):
                    self.failures[index] = failure._replace(recovered_us=at_us)
                    break

    def _expire_failures(self, reader: RunReader, since_us: Instant) -> None:
        """Subtract the runs that were due before a time from the failure statistics."""
        is_expired = (
            f"scheduled_time >= make_timestamp({self._since_us}) "
            f"AND scheduled_time < make_timestamp({since_us})"
        )
        reader.limit_to(0, self.index, is_expired)
        for job, _, runs, *_ in reader.run_counts(self._since_us):
            self.recent_runs[job] -= runs
        self.failures = [failure for failure in self.failures if failure.at_us >= since_us]

    def _evict(self) -> None:
        excess = sum(history.size() for history in self._jobs.values()) - CACHED_RUNS_MAX
        for job in list(self._jobs):
            if excess <= 0:
                break
            excess -= self._jobs.pop(job).size()


def runs_by_job(table: pa.Table, jobs: Sequence[JobId]) -> dict[JobId, Runs]:
    """Split the result of the `job_runs` or `job_hours` query by job."""
    runs, ranges = Runs.of_table(table, "UTC"), row_ranges(table, "job_id")
    return {job: runs.only(ranges.get((job,), slice(0))) for job in jobs}


def _by_job(table: pa.Table, jobs: Sequence[JobId]) -> Iterator[tuple[JobId, RunRecords]]:
    """Split the result of the `job_runs` query into the runs of each job."""
    records, ranges = _records(table), row_ranges(table, "job_id")
    return ((job, records[ranges.get((job,), slice(0))]) for job in jobs)


def _records(table: pa.Table) -> RunRecords:
    runs = Runs.of_table(table, "UTC")
    ids = runs.ids.astype(np.bytes_)
    records = np.empty(len(runs), [("id", ids.dtype), *_NUMBERS.items()])
    records["id"] = ids
    for name in _NUMBERS:
        values = getattr(runs, name)
        records[name] = False if values is None else values
    return records
