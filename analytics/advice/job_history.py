"""A job's settings and past runs, from which its recommendations are derived."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.advice.slots import hours_of_day
from analytics.models.runs import Runs
from engine.core.clock import MINUTE_US, SECOND_US
from engine.core.ids import Instant, JobId
from engine.core.value import Value
from engine.model.jobs.job import RetryPolicy
from engine.timing.parse import Timing
from engine.timing.shift import times_of_day
from engine.timing.zones import find_zone

DAY_S: Final = 86_400
_RECENT_RUNS: Final = 100
_IMPORT_TOLERANCE_S: Final = 3_000
"""An imported run's fire time is often its start: up to this much late, or a little early."""

Mask = NDArray[np.bool_]


class JobSettings(Value, frozen=True, kw_only=True):
    """The settings of a job that recommendations depend on.

    Attributes:
        target: the host, connection or worker that the job uses; empty if it has none.
        timeout_us: how long a run may take, or 0 if no timeout limits its duration.
        timeout_us_max: the longest timeout that the job may have.
        is_balanced: whether the balancer chooses the job's start within a window.
        may_repeat: whether the job's delivery guarantee allows a second attempt.
        is_external: whether the job runs elsewhere, so that its settings do not affect its runs.
    """

    id: JobId = ""
    name: str = ""
    namespace: str = ""
    timing: Timing
    retry_policy: RetryPolicy = RetryPolicy()
    target: str = ""
    timeout_us: int = 0
    timeout_us_max: int = 0
    is_balanced: bool = False
    may_repeat: bool = True
    is_external: bool = False


@dataclass(frozen=True, kw_only=True, eq=False)
class JobHistory:
    """A job with its finished runs of every trigger, oldest first.

    Attributes:
        started_us: when each run started.
        is_scheduled: whether the job's schedule started each run.
        is_repaired: whether a rerun of each run succeeded, as soon as a retry could have.
        complete_since_us: earlier runs may have been left out.
    """

    job: JobSettings
    all_runs: Runs
    started_us: NDArray[np.int64]
    is_scheduled: Mask
    is_repaired: Mask
    complete_since_us: Instant = 0

    @classmethod
    def of_scheduled_runs(cls, job: JobSettings, runs: Runs) -> JobHistory:
        """Return the history of a job that has only scheduled runs."""
        everything = np.ones(len(runs), dtype=bool)
        return cls(
            job=job,
            all_runs=runs,
            started_us=runs.at_us + (1000 * np.nan_to_num(runs.lateness_ms)).astype(np.int64),
            is_scheduled=everything,
            is_repaired=~everything,
        )

    @cached_property
    def runs(self) -> Runs:
        """The scheduled runs."""
        return self.all_runs.only(self.is_scheduled)

    @cached_property
    def starts_us(self) -> NDArray[np.int64]:
        """When each scheduled run started."""
        return self.started_us[self.is_scheduled]

    @cached_property
    def hours(self) -> NDArray[np.int64]:
        """The local hour of each scheduled run."""
        return hours_of_day(self.runs)

    @cached_property
    def times_s(self) -> NDArray[np.int64]:
        """The local time of each scheduled run, in seconds after midnight."""
        zone, seconds = find_zone(self.runs.timezone), self.runs.at_us // SECOND_US
        return np.array([(at + zone.offset_at(at)) % DAY_S for at in seconds.tolist()])

    @cached_property
    def schedule_times_s(self) -> list[int]:
        """The schedule's times of day; empty if the schedule is of a kind that cannot be moved."""
        return times_of_day(self.job.timing) or []

    @cached_property
    def gap_s(self) -> int:
        """The shortest time between two of `schedule_times_s`."""
        times = self.schedule_times_s
        return int(np.diff([*times, times[0] + DAY_S]).min())

    @cached_property
    def usual_us(self) -> int:
        """The median duration of the successful scheduled runs."""
        took_ms = self.runs.duration_ms[self.runs.succeeded]
        return max(1, int(1000 * np.median(took_ms))) if len(took_ms) else MINUTE_US

    @property
    def slow_us(self) -> int:
        """The duration that nine in ten of the latest successful runs stay within."""
        took_ms = self.runs.duration_ms[self.runs.succeeded][-_RECENT_RUNS:]
        return int(1000 * np.quantile(took_ms, 0.9)) if len(took_ms) else 0

    def ran_at(self, times_s: list[int]) -> Mask:
        """Return a mask of the scheduled runs that were due at some ascending times of day."""
        late_s = (self.runs.version == 0) * min(_IMPORT_TOLERANCE_S, self.gap_s // 4)
        early_s = late_s // 60
        own_s = (self.times_s + early_s) % DAY_S
        latest = np.array(times_s)[np.searchsorted(times_s, own_s, side="right") - 1]
        return np.asarray((own_s - latest) % DAY_S < np.maximum(late_s, 1))

    def is_running(self, starts_us: NDArray[np.int64], length_us: int) -> Mask:
        """Return whether a run of this job overlaps each period of `length_us` from a start."""
        begins_us, ends_us = self.latest_spans(starts_us + length_us)
        return np.asarray((begins_us < starts_us + length_us) & (ends_us > starts_us))

    def latest_spans(self, times_us: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the start and the end of the latest run that began before each time."""
        return self._spans[:, np.searchsorted(self._spans[0], times_us) - 1]

    @cached_property
    def ended_us(self) -> NDArray[np.int64]:
        """When each run ended."""
        return self.started_us + np.rint(1000 * self.all_runs.duration_ms).astype(np.int64)

    @cached_property
    def _spans(self) -> NDArray[np.int64]:
        order = np.argsort(self.started_us)
        return np.array([self.started_us[order], np.maximum.accumulate(self.ended_us[order])])
