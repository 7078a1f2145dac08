"""Forecasts when a batch of jobs will finish, by Monte Carlo simulation of past runs.

Each fire time gets the start delay and duration of one of the job's recent runs, scaled to the
job's current level and calendar pattern. Runs at the same hour of the day are used if
there are enough. The start delay counts from the planned start, which a start window can move. A
job that is still running when it is due again skips that fire time, as under `forbid`. A run in
progress gets the duration of a recent run that took longer than it has so far. If there is none, it
gets any recent duration, counted from now. Runs that have finished are not simulated, but count
with their real end.

A job that depends on others starts when they finish. If they fail or exceed its timeout, the batch
misses its deadline in that simulation, but the finish times still assume that the job runs.

Each simulation goes equally far back in the recent runs of every job. Jobs with the same frequency
and enough history therefore repeat the same night, and are slow together as often as in reality.
Jobs that run all day have no finish time to forecast.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import Final, Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray

from analytics.models.batch_fires import FIRES_MAX
from analytics.models.batch_skips import SettledFire, SimulatedFire, SkipRule, SkipShares
from analytics.models.duration_model import RECENT_SHIFT_US, fit_duration_model
from analytics.models.predictions import risk_after_failures
from analytics.models.runs import Runs
from analytics.stats.arrays import Bools
from analytics.stats.hours import hours_of_week
from analytics.stats.sampling import draw_next
from engine.core.ids import Instant, JobId
from engine.model.jobs.dependencies import sort_by_dependencies

DRAWS: Final = 2_000
SPAN_DRAWS: Final = 200
"""The number of simulations from which the times of a single run are estimated."""
RUNS_MIN: Final = 10
SAMPLED_RUNS: Final = 500
"""The number of a job's latest runs that are read."""
RECENT_RUNS: Final = 100
"""The number of a job's latest runs from which durations are drawn."""
RECENCY: Final = 1.5
"""Exponent that favors newer runs: the newest tenth is drawn in about a fifth of simulations."""
JOBS_MAX: Final = 300
DECIDERS_MAX: Final = 5

Stage = Literal["upcoming", "running", "finished"]


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class BatchJob:
    """A job in a batch, with its past runs.

    Attributes:
        fires: its remaining fire times in the batch's window, in ascending order. If there are
            many, only the first and the last ones.
        count: the total number of fire times in the window.
        planned_starts: the planned start of each fire time that a start window delays.
        hours: hourly means of its runs, which reach further back than `runs` and are searched for
            level shifts instead. None if `runs` is the whole history.
        open_us: when its current run started or will be retried, or None if it has no open run.
        open_fire_us: the fire time of that run.
        finished: the real start and end of its finished runs in the window, oldest first.
        was_prevented: whether its dependencies have caused a skip in the window, or certainly will.
        after: the jobs that each of its runs waits for.
        waits_for_all: whether it waits for all of those jobs, or only for the first to finish.
        skip_rule: when its dependencies cause a run to be skipped. None if that is not simulated.
        awaited_fires: its fire times that other jobs wait for. They may be before the window.
        settled_fires: its past fire times that other jobs wait for, instead of `awaited_fires`.
        is_member: False if the job is only simulated because jobs in the batch wait for it.
    """

    job_id: JobId
    fires: Sequence[Instant]
    count: int
    runs: Runs
    planned_starts: Mapping[Instant, Instant] = field(default_factory=dict)
    hours: Runs | None = None
    forbids_overlap: bool = True
    open_us: Instant | None = None
    open_fire_us: Instant = 0
    finished: Sequence[tuple[Instant, Instant]] = ()
    was_prevented: bool = False
    after: Sequence[JobId] = ()
    waits_for_all: bool = True
    skip_rule: SkipRule | None = None
    awaited_fires: Sequence[Instant] = ()
    settled_fires: Sequence[SettledFire] = ()
    is_member: bool = True

    def planned_start(self, fire_us: Instant) -> Instant:
        """Return the time from which the start delay of a fire time's run counts."""
        return self.planned_starts.get(fire_us, fire_us)

    @property
    def runs_with_own_delays(self) -> Runs:
        """The past runs, with start delays that do not include the job's start window.

        Chronos measures a delay from the planned start, but an import from the fire time.
        """
        if not self.planned_starts:
            return self.runs
        is_imported = self.runs.version == 0
        return replace(self.runs, lateness_ms=np.where(is_imported, 0.0, self.runs.lateness_ms))

    @property
    def is_due(self) -> bool:
        """Whether the batch has to wait for a run of this job."""
        return self.is_member and (bool(self.fires) or self.open_us is not None)

    @property
    def needs_simulation(self) -> bool:
        """Whether one of the runs that matter to the batch has not finished."""
        return bool(self.fires or self.awaited_fires) or self.open_us is not None

    @property
    def lacks_history(self) -> bool:
        """Whether the job needs to be simulated, but has too few past runs for that."""
        return self.needs_simulation and not has_enough_runs(self.runs)


@dataclass(frozen=True, slots=True)
class LastFinisher:
    """A job and the fraction of simulations in which it was the last of its batch to finish."""

    job_id: JobId
    share: float


class RunSpan(NamedTuple):
    """A run's median start, and its median and 90th percentile finish, in microseconds UTC."""

    begins: Instant
    p50: Instant
    p90: Instant
    stage: Stage = "upcoming"


@dataclass(frozen=True, slots=True, kw_only=True)
class JobEnd:
    """The forecast start and finish of one job in a batch, in microseconds UTC.

    Attributes:
        begins: when its first run typically starts.
        p50, p90: the median and 90th percentile finish time of its last run.
        fires: its number of fire times.
        runs: its runs, except those that are skipped in most simulations.
        stage: whether all of its runs have finished, or else whether one is running.
    """

    job_id: JobId
    begins: Instant
    p50: Instant
    p90: Instant
    fires: int
    runs: tuple[RunSpan, ...]
    stage: Stage


@dataclass(frozen=True, slots=True, kw_only=True)
class BatchFinish:
    """The forecast finish time of a batch of jobs, in microseconds UTC.

    Attributes:
        p5, p10, p50, p90, p95: percentiles of the finish time.
        by_share: the probability of finishing by the deadline without a run that is skipped because
            of its dependencies, or None if there is no deadline.
        deciders: the jobs that finish last, most likely first.
        unknown: the jobs that are due but left out because they have fewer than ten runs.
        jobs: the number of jobs in the forecast.
        fires: the number of fire times of those jobs.
        ends: the forecast for each of those jobs, earliest start first.
        shifts: a description of the latest level shift of each simulated job that had one.
        skips: how often each simulated job with a skip rule skips a run.
    """

    p5: Instant
    p10: Instant
    p50: Instant
    p90: Instant
    p95: Instant
    by_share: float | None
    deciders: tuple[LastFinisher, ...]
    unknown: tuple[JobId, ...]
    jobs: int
    fires: int
    ends: tuple[JobEnd, ...]
    shifts: Mapping[JobId, str]
    skips: Mapping[JobId, SkipShares]


class _Simulation(NamedTuple):
    """A job's simulated fire times, and the simulations in which its dependencies skip one."""

    fires: list[SimulatedFire]
    finish_us: NDArray[np.float64]
    spans: list[RunSpan]
    unmet: Bools
    timed_out: Bools


def batch_finish(
    batch: Sequence[BatchJob], *, seed: int, by_us: Instant | None = None, now_us: Instant = 0
) -> BatchFinish | None:
    """Forecast when a batch finishes.

    Return None if it has no runs, or if none of the jobs that are still due has enough past runs.
    """
    due = [job for job in batch if job.is_due]
    with_history = [job for job in batch if (job.is_due or job.finished) and not job.lacks_history]
    if not with_history or (due and all(job.lacks_history for job in due)):
        return None
    chance = np.random.default_rng(seed)
    ages = chance.random(DRAWS) ** RECENCY
    over: dict[JobId, list[SimulatedFire]] = {}
    skips: dict[JobId, SkipShares] = {}
    is_complete = np.full(DRAWS, not any(job.was_prevented for job in batch))
    finishes: dict[JobId, NDArray[np.float64]] = {}
    spans: dict[JobId, list[RunSpan]] = {}
    shifts: dict[JobId, str] = {}
    by_id = {job.job_id: job for job in batch if not job.lacks_history}
    awaited = {name for job in by_id.values() for name in job.after}
    for name in sort_by_dependencies({name: job.after for name, job in by_id.items()})[0]:
        job = by_id[name]
        fires = [_settled(fire) for fire in job.settled_fires]
        spans[name] = [RunSpan(start, end, end, "finished") for start, end in job.finished]
        finishes[name] = np.full(DRAWS, max((end for _, end in job.finished), default=-np.inf))
        if job.needs_simulation:
            recent = _RecentRuns(job, ages)
            if recent.shift:
                shifts[name] = recent.shift
            simulated = _simulate_job(job, recent, chance, now_us, over)
            fires += simulated.fires
            spans[name] += simulated.spans
            finishes[name] = np.maximum(finishes[name], simulated.finish_us)
            unmet, timed_out = simulated.unmet, simulated.timed_out
            if job.skip_rule is not None:
                skips[name] = SkipShares(float(unmet.mean()), float(timed_out.mean()))
            if job.is_due:
                is_complete &= ~(unmet | timed_out)
        if name in awaited and fires:
            over[name] = sorted(fires, key=attrgetter("fire_us"))
    ends = np.stack([finishes[job.job_id] for job in with_history])
    last = ends.max(axis=0)
    counts = np.bincount(ends.argmax(axis=0), minlength=len(with_history))
    order = np.argsort(-counts, kind="stable")[:DECIDERS_MAX]
    return BatchFinish(
        p5=int(np.quantile(last, 0.05)),
        p10=int(np.quantile(last, 0.1)),
        p50=int(np.quantile(last, 0.5)),
        p90=int(np.quantile(last, 0.9)),
        p95=int(np.quantile(last, 0.95)),
        by_share=None if by_us is None else float((is_complete & (last <= by_us)).mean()),
        deciders=tuple(
            LastFinisher(with_history[index].job_id, float(counts[index] / DRAWS))
            for index in order
            if counts[index]
        ),
        unknown=tuple(job.job_id for job in due if job.lacks_history),
        jobs=len(with_history),
        fires=sum(job.count for job in with_history),
        ends=tuple(
            sorted(
                map(
                    _summarize_job,
                    with_history,
                    ends,
                    (spans[job.job_id] for job in with_history),
                    strict=True,
                ),
                key=lambda job_end: (job_end.begins, job_end.job_id),
            )
        ),
        shifts=shifts,
        skips=skips,
    )


def _settled(fire: SettledFire) -> SimulatedFire:
    """Return a past fire time, which has the same outcome in every simulation and delays no run."""
    ran, succeeded = np.full(DRAWS, fire.ran), np.full(DRAWS, fire.succeeded)
    return SimulatedFire(fire.fire_us, np.full(DRAWS, -np.inf), ran, succeeded)


def _summarize_job(job: BatchJob, ends: NDArray[np.float64], spans: list[RunSpan]) -> JobEnd:
    is_running = any(span.stage == "running" for span in spans)
    if job.finished:
        begins = job.finished[0][0]
    elif job.open_us is not None:
        begins = job.open_us
    elif job.after and spans and len(job.fires) <= FIRES_MAX:
        begins = spans[0].begins
    else:
        late_ms = float(np.nanmedian(np.maximum(0.0, job.runs_with_own_delays.lateness_ms)))
        begins = job.planned_start(job.fires[0]) + int(1000 * late_ms)
    return JobEnd(
        job_id=job.job_id,
        begins=begins,
        p50=int(np.quantile(ends, 0.5)),
        p90=int(np.quantile(ends, 0.9)),
        fires=job.count,
        runs=tuple(spans[-FIRES_MAX:]),
        stage="running" if is_running else "upcoming" if job.is_due else "finished",
    )


def has_enough_runs(runs: Runs) -> bool:
    """Return whether a job with these past runs can be simulated."""
    return int(np.isfinite(runs.duration_ms).sum()) >= RUNS_MIN


def _simulate_job(
    job: BatchJob,
    recent: _RecentRuns,
    chance: np.random.Generator,
    now_us: Instant,
    others: Mapping[JobId, list[SimulatedFire]],
) -> _Simulation:
    """Simulate when a job's runs finish. `others` has the results of its dependencies."""
    free = np.full(DRAWS, -np.inf)
    always = np.ones(DRAWS, dtype=np.bool_)
    over, spans = [SimulatedFire(0, free, always, always)], []
    if job.open_us is not None:
        _, took_us, failed = recent.sample(job.open_us, chance)
        longer = took_us[took_us > now_us - job.open_us]
        begun_us, pool = (job.open_us, longer) if len(longer) else (now_us, took_us)
        free = begun_us + chance.choice(pool, DRAWS)
        over.append(SimulatedFire(job.open_fire_us, free, always, ~failed))
        p50, p90 = (int(end) for end in np.quantile(free, (0.5, 0.9)))
        stage: Stage = "running" if job.open_us < now_us else "upcoming"
        spans.append(RunSpan(job.open_us, p50, p90, stage))
    any_unmet, any_timed_out = ~always, ~always
    own_fires = set(job.fires[-FIRES_MAX:])
    for fire in sorted(own_fires.union(job.awaited_fires)):
        late_us, took_us, failed = recent.sample(fire, chance)
        upstream = [_latest_fire(others[name], fire) for name in job.after if name in others]
        awaited = [other.finish_us for other in upstream]
        if awaited and len(awaited) == len(job.after):
            late_us[:] = 0  # past start delays were caused by waiting for these jobs
        if not job.waits_for_all:
            # A dependency that is not simulated may be the first, so past start delays apply.
            awaited = [np.minimum.reduce(awaited)] if 0 < len(awaited) == len(job.after) else []
        ready_us = job.planned_start(fire) + late_us
        start = np.maximum.reduce([ready_us, np.full(DRAWS, now_us), *awaited])
        end = start + took_us
        begins = free <= fire if job.forbids_overlap else always
        free = np.where(begins, np.maximum(free, end), free)
        ran = begins
        if job.skip_rule is not None:
            unmet, timed_out = job.skip_rule.skips(fire, upstream, DRAWS)
            ran = begins & ~(unmet | timed_out)
            if fire in own_fires or not own_fires:
                any_unmet |= begins & unmet
                any_timed_out |= begins & timed_out
        over.append(SimulatedFire(fire, free, ran, ran & ~failed))
        if fire in own_fires and 2 * np.count_nonzero(begins) >= DRAWS:
            starts, ends = np.sort(start[:SPAN_DRAWS]), np.sort(end[:SPAN_DRAWS])
            median, high = SPAN_DRAWS // 2, SPAN_DRAWS * 9 // 10
            spans.append(RunSpan(int(starts[median]), int(ends[median]), int(ends[high])))
    return _Simulation(over, free, spans, any_unmet, any_timed_out)


def _latest_fire(fires: Sequence[SimulatedFire], at_us: Instant) -> SimulatedFire:
    """Return a job's latest simulated fire time at or before an instant."""
    return fires[max(0, bisect_right(fires, at_us, key=attrgetter("fire_us")) - 1)]


class _RecentRuns:
    """A job's recent start delays and durations, from which those of future runs are drawn.

    Args:
        job: the job, with its latest runs.
        ages: for each simulation, which recent run it repeats, from 0 (the newest) to 1.
    """

    def __init__(self, job: BatchJob, ages: NDArray[np.float64]):
        self._ages = ages
        model = fit_duration_model(job.runs if job.hours is None else job.hours)
        baseline = model.baseline
        runs = model.as_ordinary(job.runs_with_own_delays.only(np.isfinite(job.runs.duration_ms)))
        recent_us = min(runs.at_us[-RECENT_RUNS:][0], runs.at_us[-1] - RECENT_SHIFT_US)
        self.shift = baseline.describe_shift() if (baseline.shifted_us or 0) > recent_us else ""
        self._runs = runs
        self._pattern = model.pattern
        self._streak_risk = risk_after_failures(job.runs)
        self._hours = hours_of_week(runs.at_us, runs.timezone) % 24

    def sample(
        self, fire: Instant, chance: np.random.Generator
    ) -> tuple[NDArray[np.float64], NDArray[np.float64], Bools]:
        """Draw a fire time's start delays and durations in microseconds, and its failures."""
        runs = self._runs
        hour = hours_of_week(np.array([fire]), runs.timezone)[0] % 24
        alike = np.flatnonzero(self._hours == hour)
        pool = (alike if len(alike) >= RUNS_MIN else np.arange(len(runs)))[-RECENT_RUNS:]
        rows = len(pool) - 1 - (self._ages * len(pool)).astype(np.int64)
        late_ms = np.maximum(0.0, np.nan_to_num(runs.lateness_ms[pool[rows]]))
        scale = self._pattern.factors(np.array([fire]))
        took_ms = runs.duration_ms[pool] * np.where(runs.failed[pool], 1.0, scale)
        failed = runs.failed[pool[rows]]
        if self._streak_risk is not None:  # the failures go to the simulations of the newest runs
            failed = self._ages < self._streak_risk.probability**RECENCY
        return 1000 * late_ms, 1000 * draw_next(took_ms, rows, chance), failed
