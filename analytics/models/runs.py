"""The finished runs of one job, as arrays for the statistical models."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Any, Final

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId
from engine.model.finding import is_row_count
from engine.model.jobs.job import MetricGoal, Sensitivity
from engine.model.runs.report import BUILT_IN_METRICS

_SCHEDULE_ENDED_US: Final = 8 * DAY_US
"""Scheduled runs have ceased after this long without one, or after twice their longest gap."""
_EMPTIED_RUNS_MAX: Final = 7
"""After so many runs without rows, an entry of a fan-out counts as empty for good."""
_ARRAYS: Final = (*("ids", "at_us", "duration_ms", "lateness_ms", "failed", "attempts", "version"),)
_OPTIONAL_ARRAYS: Final = {
    "follows_experiment": np.bool_,
    "is_scheduled": np.bool_,
    "is_repeat": np.bool_,
    "is_replaced": np.bool_,
    "item": np.int32,
    "run_counts": np.int64,
    "failure_counts": np.int64,
}


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Runs:
    """A job's finished runs as arrays of equal length, oldest first.

    Attributes:
        ids: the execution IDs.
        at_us: the fire times, in microseconds UTC.
        duration_ms: the time from start to finish, or NaN for a run that never started.
        lateness_ms: the time from fire time to start, or NaN for a run that never started. It
            includes the wait for dependencies only if the run was imported.
        failed: whether the run ended with the status failed or unknown.
        attempts: the number of attempts that the run took.
        version: the job version that ran, or 0 for an imported run.
        timezone: the job's IANA time zone.
        follows_experiment: whether the runs just before this one were left out because a chaos
            experiment affected them. None if that is unknown.
        sensitivity: the job's anomaly sensitivity, which `judge` applies.
        is_scheduled: whether the schedule started the run, and not an event or a workflow. None if
            it started all of them.
        is_repeat: whether it is a rerun or a backfill, which only the series of metrics have.
        is_replaced: whether such a run has since given it another value.
        item: the index of a metric's run in the list of its fan-out, or -1.
        run_counts, failure_counts: if each element stands for an hour, the number of its runs and
            of its failed runs.
        metric: if set, these are the successful runs with this metric, and `duration_ms` holds its
            values, so that the detectors of durations can examine it.
        goals: the bounds and directions that the job's owner has set, for all its metrics.
        accepted_us: the times at which users accepted an unusual level of this metric as normal.
    """

    ids: NDArray[np.str_]
    at_us: NDArray[np.int64]
    duration_ms: NDArray[np.float64]
    lateness_ms: NDArray[np.float64]
    failed: NDArray[np.bool_]
    attempts: NDArray[np.int64]
    version: NDArray[np.int64]
    timezone: str = "UTC"
    follows_experiment: NDArray[np.bool_] | None = None
    sensitivity: Sensitivity = Sensitivity.NORMAL
    is_scheduled: NDArray[np.bool_] | None = None
    is_repeat: NDArray[np.bool_] | None = None
    is_replaced: NDArray[np.bool_] | None = None
    item: NDArray[np.int32] | None = None
    run_counts: NDArray[np.int64] | None = None
    failure_counts: NDArray[np.int64] | None = None
    metric: str = ""
    goals: tuple[MetricGoal, ...] = ()
    accepted_us: tuple[Instant, ...] = ()

    def __len__(self) -> int:
        return len(self.at_us)

    @property
    def succeeded(self) -> NDArray[np.bool_]:
        """Mask of the successful runs. A failed run's duration only shows how fast it failed."""
        return ~self.failed & ~np.isnan(self.duration_ms)

    def series(self) -> list[Runs]:
        """Split the runs into the scheduled ones and the others, which often do different work.

        The first series is the main one: the scheduled runs, unless they have ceased.
        """
        if self.is_scheduled is None or self.is_scheduled.all() or not self.is_scheduled.any():
            return [self]
        scheduled, others = self.only(self.is_scheduled), self.only(~self.is_scheduled)
        quiet_us = max(_SCHEDULE_ENDED_US, 2 * int(np.diff(scheduled.at_us).max(initial=0)))
        has_ceased = self.at_us[-1] - scheduled.at_us[-1] > quiet_us
        return [others, scheduled] if has_ceased else [scheduled, others]

    def current_values(self) -> Runs:
        """Return a reported metric's one value for each fire time, after all repeats."""
        if not (self.metric and len(self)) or self.metric in BUILT_IN_METRICS:
            return self
        return self._with_repeats_applied()._with_entries_combined()

    def _with_repeats_applied(self) -> Runs:
        """Return the first run of each piece of work, with the ID and value of its latest."""
        if self.is_repeat is None or self.is_scheduled is None or self.item is None:
            return self
        order = np.lexsort((self.item, self.at_us))  # stable, so the latest run comes last
        is_other_work = (np.diff(self.at_us[order]) != 0) | (np.diff(self.item[order]) != 0)
        first, latest = order[np.append(True, is_other_work)], order[np.append(is_other_work, True)]
        is_replaced = self.duration_ms[latest] != self.duration_ms[first]
        runs = replace(
            self.only(first),
            is_replaced=is_replaced,
            ids=np.where(is_replaced, self.ids[latest], self.ids[first]),
            duration_ms=self.duration_ms[latest],
        )
        # A repeat stands alone if the first run failed, or if that was a manual run, which is left
        # out because it often does different work.
        return runs.only((~self.is_repeat | self.is_scheduled)[first])

    def _with_entries_combined(self) -> Runs:
        """Return the mean of a fan-out's entries, or else its worst entry.

        That is the one furthest beyond a bound, or one that has just lost its rows.
        """
        starts = np.flatnonzero(np.append(True, np.diff(self.at_us) > 0)[: len(self)])
        if len(starts) == len(self):
            return self
        values, excess = self.duration_ms, self._emptied_entries().astype(np.float64)
        for goal in (goal for goal in self.goals if goal.name == self.metric):
            if goal.at_least is not None:
                excess = np.maximum(excess, goal.at_least - values)
            if goal.at_most is not None:
                excess = np.maximum(excess, values - goal.at_most)
        worst = np.lexsort((-excess, self.at_us))[starts]
        means = np.add.reduceat(values, starts) / np.diff(np.append(starts, len(self)))
        return replace(
            self.only(worst), duration_ms=np.where(excess[worst] > 0, values[worst], means)
        )

    def _emptied_entries(self) -> NDArray[np.bool_]:
        """Mark the latest runs of each entry that has no rows now, but always had some before."""
        emptied = np.zeros(len(self), dtype=np.bool_)
        if self.item is None or not is_row_count(self.metric):
            return emptied
        is_empty = self.duration_ms == 0
        for item in np.unique(self.item[is_empty & (self.at_us == self.at_us[-1])]):
            own = np.flatnonzero(self.item == item)
            count = int(is_empty[own].sum())
            if count < min(len(own), _EMPTIED_RUNS_MAX + 1) and is_empty[own[-count:]].all():
                emptied[own[-count:]] = True
        return emptied

    def longest_at_each_time(self) -> Runs:
        """Return one run for each fire time. The items of a parallel step share theirs."""
        is_last = np.append(np.diff(self.at_us) > 0, True)[: len(self)]
        if is_last.all():
            return self
        order = np.lexsort((np.where(self.succeeded, self.duration_ms, -1), self.at_us))
        return self.only(order[is_last])

    def only(self, chosen: NDArray[np.bool_] | NDArray[np.intp] | slice) -> Runs:
        """Return the runs selected by a mask, a slice or an array of indexes, which may repeat."""
        names = [name for name in (*_ARRAYS, *_OPTIONAL_ARRAYS) if getattr(self, name) is not None]
        return replace(self, **{name: getattr(self, name)[chosen] for name in names})

    def latest(self, most: int, until_us: Instant) -> Runs:
        """Return the last `most` runs that were due by a time."""
        end = int(np.searchsorted(self.at_us, until_us, side="right"))
        return self.only(slice(max(0, end - most), end))

    def without_imported_lateness(self) -> Runs:
        """Return the runs with a lateness of NaN for imported ones, for a job with dependencies.

        An import does not record how much of a start delay was the wait for other jobs.
        """
        return replace(self, lateness_ms=np.where(self.version == 0, math.nan, self.lateness_ms))

    @classmethod
    def of_table(cls, table: pa.Table, timezone: str) -> Runs:
        """Build the arrays from the result of the history's `job_runs` query."""

        def column(name: str, kind: type) -> NDArray[Any]:
            parts = [to_float_array(part) for part in table.column(name).cast(pa.float64()).chunks]
            return np.concatenate(parts or [np.empty(0)]).astype(kind)

        optional: dict[str, Any] = {
            name: column(name, kind)
            for name, kind in _OPTIONAL_ARRAYS.items()
            if name in table.column_names
        }
        return cls(
            ids=np.array(table.column("id").to_pylist(), dtype=str),
            at_us=column("at_us", np.int64),
            duration_ms=column("duration_ms", np.float64),
            lateness_ms=column("lateness_ms", np.float64),
            failed=column("failed", np.bool_),
            attempts=column("attempts", np.int64),
            version=column("job_version", np.int64),
            timezone=timezone,
            **optional,
        )

    @classmethod
    def of_values(cls, at_us: NDArray[np.int64], values: NDArray[np.float64]) -> Runs:
        """Build runs from a plain time series, treating each value as a run duration."""
        size = len(at_us)
        return cls(
            ids=np.arange(size).astype(str),
            at_us=at_us,
            duration_ms=values,
            lateness_ms=np.zeros(size),
            failed=np.zeros(size, dtype=bool),
            attempts=np.ones(size, dtype=np.int64),
            version=np.ones(size, dtype=np.int64),
        )


def row_ranges(table: pa.Table, *columns: str) -> dict[tuple[str, ...], slice]:
    """Return the rows of each combination of values, in a table that is ordered by the columns."""
    ranges, start = {}, 0
    for key, rows in groupby(zip(*(table[name].to_pylist() for name in columns), strict=True)):
        end = start + len(list(rows))
        ranges[key], start = slice(start, end), end
    return ranges


def metric_series(table: pa.Table) -> dict[JobId, list[Runs]]:
    """Split the result of the history's `job_metrics` query into the series of each job."""
    runs, series = Runs.of_table(table, "UTC"), defaultdict(list)
    for (job, metric), rows in row_ranges(table, "job_id", "metric").items():
        series[job].append(replace(runs.only(rows), metric=metric))
    return dict(series)


def metric_pairs(
    series: Iterable[Runs], hourly: Iterable[Runs], job: Runs
) -> list[tuple[Runs, Runs]]:
    """Pair each metric's runs with its hourly means, with the settings of a job's own runs."""

    def with_settings(runs: Runs) -> Runs:
        return replace(runs, timezone=job.timezone, sensitivity=job.sensitivity, goals=job.goals)

    hours = {means.metric: with_settings(means) for means in hourly}
    own = (with_settings(runs).current_values() for runs in series)
    return [(runs, hours.get(runs.metric, runs.only(slice(0)))) for runs in own]


def to_float_array(values: pa.Array) -> NDArray[np.float64]:
    """Convert an Arrow array to floats, with NaN for null.

    This avoids `to_numpy`, which imports pandas and would cost a node half a second.
    """
    count, offset = len(values), values.offset
    valid, data = values.buffers()
    numbers = np.frombuffer(data, np.float64, count, offset * 8) if count else np.empty(0)
    if not values.null_count:
        return numbers
    bits = np.unpackbits(np.frombuffer(valid, np.uint8), bitorder="little")
    return np.where(bits[offset : offset + count], numbers, math.nan)
