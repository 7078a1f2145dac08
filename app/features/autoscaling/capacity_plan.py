"""Plans a day's worker capacity for a set of jobs, from their schedules and durations.

The plan is based on the jobs in the Raft log and on runs that finished before the day began. It is
therefore the same on every node, and stays the same all day unless a job is changed. The exception
is a job without such runs, which is planned from the runs that it has had since.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from analytics.advice.capacity.backtest import HISTORY_DAYS, TRAINING_DAYS, learn_habits_before
from analytics.advice.capacity.demand import (
    LOOKBACK_MINUTES,
    MINUTE_S,
    Floats,
    IntArray,
    UpcomingRuns,
    demand,
)
from analytics.advice.capacity.durations import DurationProfiles, PastRuns
from analytics.advice.capacity.planning import (
    Bounds,
    Plan,
    Strategy,
    break_even_probability,
    plan_workers,
)
from analytics.advice.capacity.pool import STEPS_PER_MINUTE, lookback_steps
from analytics.advice.capacity.starts import StartRule, longest_finish_s, start_times
from app.features.autoscaling.calendar_histories import calendar_histories
from app.features.forecasts.dependencies import upstream_jobs, waits_for, waits_for_all
from app.node.hourly_history import HISTORY_US
from app.node.runnable_fires import runnable_fires
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, SECOND_US
from engine.core.durations import parse_duration
from engine.core.graphs import reachable
from engine.core.ids import Instant, JobId
from engine.dispatch.target_names import job_target_name, normalize_target_name
from engine.history.queries.workload import recent_runs_per_job as latest_runs
from engine.history.readable import Readable
from engine.model.jobs.dependencies import sort_by_dependencies
from engine.model.jobs.job import Concurrency, Job, WindowStart
from engine.model.kinds.scaler import ScalerSpec
from engine.model.workflows.workflow import jobs_run_by, step_job
from engine.state.view import View
from engine.timing.schedule import Schedule

HORIZON_MINUTES: Final = 25 * 60
"""Minutes that a plan covers from the start of its hour, plus start-up and cooldown time."""
ROWS_MAX: Final = 1_000_000
RUNS_MAX: Final = 24 * HISTORY_DAYS
RUNS_MIN: Final = 8
"""Lower bound of the past runs read per job, which are chosen to total about `ROWS_MAX`."""
INFREQUENT_RUNS: Final = 24
"""Past runs read of a job that has had none in the last `TRAINING_DAYS`."""
BUSIEST: Final = 5
WINDOW_US_MIN: Final = MINUTE_US
"""Shorter start windows are ignored: a plan has one value per minute, and such jobs fire often."""


class AutoscalerScope(NamedTuple):
    """An autoscaler's spec, and the namespace that it is in."""

    spec: ScalerSpec
    namespace: str

    @property
    def strategy(self) -> Strategy:
        """The strategy that determines the autoscaler's worker count."""
        return Strategy(self.spec.strategy)

    @property
    def wait_s(self) -> float:
        """The number of seconds that a run may wait for a worker."""
        return parse_duration(self.spec.wait or "0s") / SECOND_US

    @property
    def bounds(self) -> Bounds:
        """The autoscaler's limits: worker size and count, start-up time and cooldown."""
        spec = self.spec
        size = spec.runs_per_worker
        is_priced = self.strategy is Strategy.COST_OPTIMIZED
        return Bounds(
            runs_per_worker=size,
            least=spec.min_workers,
            most=spec.max_workers,
            startup_min=_minutes(spec.startup),
            cooldown_min=_minutes(spec.cooldown),
            **(
                {"enough": break_even_probability(spec.price, spec.wait_price, size)}
                if is_priced
                else {}
            ),
        )

    def jobs(self, view: View) -> list[Job]:
        """Return the jobs and workflows that the autoscaler serves, by namespace and name."""
        return [
            job
            for job in view.jobs()
            if self.spec.covers(job, self.namespace) and self.served_parts(view, job)
        ]

    def served_parts(self, view: View, job: Job) -> list[JobId]:
        """Return a job, or the steps of a workflow at any depth, if they call the target."""
        target = normalize_target_name(self.spec.target) if self.spec.target else ""

        def steps_of(part: Job) -> Iterable[Job]:
            inline = (step_job(part, name) for name in part.spec.steps)
            return filter(None, (*inline, *map(view.job, jobs_run_by(part.spec))))

        parts = reachable([job], steps_of, lambda part: part.id)
        return [
            part.id
            for part in parts
            if (job_target_name(part.spec) == target if target else not part.spec.is_workflow)
        ]


class JobHourLoad(NamedTuple):
    """The number of a job's runs that are due in an hour, and their total minutes."""

    job_id: JobId
    runs: int
    busy_min: float


class HourLoad(NamedTuple):
    """The number of runs that are due in an hour, and the jobs with the most work in it."""

    runs: int
    busiest: tuple[JobHourLoad, ...]


class _Fires(NamedTuple):
    """A schedule's fire times, and the median interval between them.

    It holds the schedule so that its `id()`, the cache key, is not reused.
    """

    schedule: Schedule
    due_us: IntArray
    apart_s: float


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class CapacityForecast:
    """The capacity forecast of one autoscaler for the coming day.

    Attributes:
        begin_us: the first minute of the plan.
        plan: the number of workers for each minute.
        jobs: the index of each job that the workers serve, including disabled jobs.
        slots: the number of slots that a run of each job needs, if all of its runs count.
        steps: the other jobs, including inline steps, that count when a workflow runs them.
        hours: the runs that start in each hour, by hours since 1970.
        jobs_without_history: the jobs, including other jobs that they wait for, that have upcoming
            runs but no past runs to learn from.
        shifted_jobs: the jobs that are planned at a level that they reached only recently.
        new_jobs: the jobs, including other jobs that they wait for, without a run before the
            current hour. Their next run changes the plan.
        computed_us: the time up to which the runs of `new_jobs` were read.
    """

    begin_us: Instant
    plan: Plan
    jobs: dict[JobId, int]
    slots: dict[JobId, float]
    steps: list[JobId]
    hours: dict[int, HourLoad]
    jobs_without_history: tuple[JobId, ...]
    shifted_jobs: tuple[JobId, ...]
    new_jobs: tuple[JobId, ...]
    computed_us: Instant

    def minute(self, at_us: Instant) -> int:
        """Return the index in the plan of the minute that contains an instant."""
        return (at_us - self.begin_us) // MINUTE_US


def _minutes(text: str) -> int:
    return -(-parse_duration(text or "0s") // MINUTE_US)


def forecast_capacity(
    view: View, history: Readable, scope: AutoscalerScope, now_us: Instant
) -> CapacityForecast:
    """Compute an autoscaler's capacity forecast for the current hour and the next day."""
    served = scope.jobs(view)
    # Other jobs that they wait for need no worker of this pool, but determine when runs start.
    jobs = [*served, *upstream_jobs(view, served)]
    hour_us, day_us = now_us // HOUR_US * HOUR_US, now_us // DAY_US * DAY_US
    behind = -(
        -lookback_steps(scope.bounds) // STEPS_PER_MINUTE
    )  # so that the first decision can look back too
    begin_us = hour_us - behind * MINUTE_US
    minutes = behind + HORIZON_MINUTES + scope.bounds.startup_min + scope.bounds.cooldown_min
    past, new_jobs = _past_runs(history, jobs, now_us)
    end_s = float(past.due_s[-1] + past.took_s.max()) + 1 if len(past.due_s) else 0.0
    histories = calendar_histories(history, jobs, day_us)
    learned_s = max(end_s, day_us / SECOND_US)
    habits = learn_habits_before(past, learned_s, scope.wait_s, histories, len(served))
    number, runs = _planned_runs(view, jobs, habits, begin_us, begin_us + minutes * MINUTE_US)
    unlearned = np.setdiff1d(np.unique(number[runs.due_s >= hour_us / SECOND_US]), past.job)
    is_served = (number < len(served)) & ~np.isnan(runs.due_s)
    number, start_s, profile = number[is_served], runs.due_s[is_served], runs.profile[is_served]
    coming = replace(runs, due_s=start_s - begin_us / SECOND_US, profile=profile)
    is_upcoming = start_s >= hour_us / SECOND_US
    took_s = runs.took_s.mean(axis=1)[profile[is_upcoming]]
    parts = {part for job in served for part in scope.served_parts(view, job)}
    expected = habits.expected_slots(len(jobs), scope.wait_s)
    slots = {job.id: float(expected[index]) for index, job in enumerate(served) if job.id in parts}
    return CapacityForecast(
        begin_us=begin_us,
        plan=plan_workers(demand(coming, minutes, scope.wait_s, habits.shares), scope.bounds),
        jobs={job.id: index for index, job in enumerate(served)},
        slots=slots,
        steps=sorted(parts - slots.keys()),
        hours=_by_hour(served, number[is_upcoming], start_s[is_upcoming], took_s),
        jobs_without_history=tuple(jobs[index].id for index in unlearned),
        shifted_jobs=tuple(jobs[index].id for index in habits.shifted_jobs if index < len(served)),
        new_jobs=new_jobs,
        computed_us=now_us,
    )


def _planned_runs(
    view: View, jobs: Sequence[Job], habits: DurationProfiles, begin_us: Instant, until_us: Instant
) -> tuple[IntArray, UpcomingRuns]:
    """Return the runs that may be open in a period, and the job number of each.

    Their `due_s` is the expected start in seconds since the Unix epoch, or NaN for a skipped run.
    """
    rules = _start_rules(view, jobs, habits.patterns)
    lasts_s = habits.took_s.mean(axis=1)[habits.rows_for(np.arange(len(jobs)))]
    lasts_s[[rule.job for rule in rules]] = 0.0  # `start_times` finds their skipped runs
    # Runs that were due earlier may still be waiting or running when the plan begins.
    open_s = max(habits.took_s.max(), longest_finish_s(habits.longest_s(len(jobs)), rules))
    since_us = begin_us - min(LOOKBACK_MINUTES, int(open_s // MINUTE_S) + 1) * MINUTE_US
    number, fire_us = upcoming_fires(view, jobs, lasts_s, since_us, until_us)
    start_s = fire_us / SECOND_US
    profile, took_s = habits.samples_for(number, start_s)
    if rules:
        planned_s = start_s.copy()
        for rule in rules:
            if rule.window_s:
                own = slice(*np.searchsorted(number, (rule.job, rule.job + 1)))
                planned_us = map(jobs[rule.job].planned_start, fire_us[own].tolist())
                planned_s[own] = np.fromiter(planned_us, np.int64) / SECOND_US
        median_s = np.median(took_s, axis=1)[profile]
        start_s = start_times(number, start_s, planned_s, median_s, rules)
    return number, UpcomingRuns(due_s=start_s, profile=profile, took_s=took_s)


def _start_rules(view: View, jobs: Sequence[Job], with_pattern: Iterable[int]) -> list[StartRule]:
    """Return the rules of the jobs that wait, are waited for, or have a pattern or start window.

    The rules of a job's dependencies come before its own, except in a cycle.
    """
    numbers = {job.id: number for number, job in enumerate(jobs)}
    waits = {
        job.id: [name for name in waits_for(view, job) if name in numbers]
        for job in jobs
        if job.spec.dependencies
    }
    others = [name for names in waits.values() for name in names]
    others += [jobs[number].id for number in with_pattern]
    others += [job.id for job in jobs if _window_s(job)]
    waits = {name: list[JobId]() for name in others} | waits
    return [
        StartRule(
            job=numbers[name],
            after=[numbers[other] for other in waits[name]],
            waits_for_all=waits_for_all(jobs[numbers[name]]),
            forbids_overlap=jobs[numbers[name]].spec.concurrency is not Concurrency.ALLOW,
            window_s=_window_s(jobs[numbers[name]]),
        )
        for name in sort_by_dependencies(waits)[0]
    ]


def _window_s(job: Job) -> float:
    """Return the longest time by which a job's start window delays its runs in a plan."""
    is_delayed = job.spec.window_start is WindowStart.DRAWN and job.spec.window_us >= WINDOW_US_MIN
    return job.spec.window_us / SECOND_US if is_delayed else 0.0


def _past_runs(
    history: Readable, planned: Sequence[Job], now_us: Instant
) -> tuple[PastRuns, tuple[JobId, ...]]:
    """Return the runs to learn durations from, and the jobs that had none before this hour.

    Each job's runs are read up to the first of these times by which it had any: the start of the
    day, the start of the hour, and now. The plan thus changes as rarely as possible.
    """
    jobs, day_us = [job.id for job in planned], now_us // DAY_US * DAY_US
    since_us = day_us - TRAINING_DAYS * DAY_US
    most = min(RUNS_MAX, max(RUNS_MIN, ROWS_MAX // max(1, len(jobs))))
    past = past_of(latest_runs(history, jobs, day_us - HISTORY_DAYS * DAY_US, day_us, most), jobs)
    past = past.select(np.isin(past.job, past.job[past.due_s >= since_us / SECOND_US]))
    idle = (planned[number] for number in np.setdiff1d(np.arange(len(jobs)), past.job).tolist())
    if infrequent := [job.id for job in idle if job.enabled and job.spec.schedule]:
        runs = latest_runs(history, infrequent, day_us - HISTORY_US, day_us, INFREQUENT_RUNS)
        past = PastRuns.merge(past, past_of(runs, jobs))
    for until_us in (now_us // HOUR_US * HOUR_US, now_us):
        new_jobs = tuple(jobs[number] for number in np.setdiff1d(np.arange(len(jobs)), past.job))
        if new_jobs:
            runs = latest_runs(history, new_jobs, since_us, until_us, most)
            past = PastRuns.merge(past, past_of(runs, jobs))
    return past, new_jobs


def job_indexes(table: pa.Table, jobs: Sequence[JobId]) -> IntArray:
    """Return, for each row of a table, the index of its job in `jobs`."""
    column = table.column("job_id").combine_chunks()
    indexes = pc.index_in(column, value_set=pa.array(jobs, type=column.type))
    return np.asarray(indexes.to_numpy(zero_copy_only=False), dtype=np.int64)


def past_of(table: pa.Table, jobs: Sequence[JobId]) -> PastRuns:
    """Convert a table of runs to the arrays that the capacity planner uses."""
    return PastRuns(
        job=job_indexes(table, jobs),
        due_s=table.column("due_us").to_numpy() / SECOND_US,
        took_s=np.maximum(0.0, table.column("duration_ms").to_numpy() / 1000),
        is_known=np.asarray(table.column("is_known").to_numpy(), dtype=np.bool_),
        failed=np.asarray(table.column("failed").to_numpy(), dtype=np.bool_),
    )


def upcoming_fires(
    view: View, jobs: Sequence[Job], lasts_s: Floats, since_us: Instant, until_us: Instant
) -> tuple[IntArray, IntArray]:
    """Return the job indexes and fire times of the runs due in a period.

    Disabled and paused jobs are left out, and so are the runs that they prevent as dependencies.

    Args:
        view: the cluster state.
        jobs: the jobs to consider.
        lasts_s: each job's run duration. A job that forbids overlap skips fire times meanwhile.
        since_us: the start of the period.
        until_us: the end of the period.
    """
    # Jobs with the same timing share a schedule object, and so its fire times.
    fires: dict[int, _Fires] = {}
    runnable = runnable_fires(view, jobs, since_us, until_us)
    numbers, times = [], []
    for number, job in enumerate(jobs):
        if not job.enabled or view.run_elsewhere(job):
            continue
        schedule = runnable[job.id]
        if id(schedule) not in fires:
            fire_times = np.array(schedule.between(since_us, until_us), dtype=np.int64)
            apart_s = (
                float(np.median(np.diff(fire_times))) / SECOND_US if len(fire_times) > 1 else np.inf
            )
            fires[id(schedule)] = _Fires(schedule, fire_times, apart_s)
        _, due, apart_s = fires[id(schedule)]
        if lasts_s[number] > apart_s and job.spec.concurrency is not Concurrency.ALLOW:
            due = due[:: math.ceil(lasts_s[number] / apart_s)]
        numbers.append(np.full(len(due), number, dtype=np.int64))
        times.append(due)
    nothing = np.zeros(0, dtype=np.int64)
    return np.concatenate([nothing, *numbers]), np.concatenate([nothing, *times])


def _by_hour(
    jobs: Sequence[Job], number: IntArray, start_s: Floats, took_s: Floats
) -> dict[int, HourLoad]:
    """Return the number of runs and the busiest jobs for each hour."""
    size = max(1, len(jobs))
    both = (start_s // 3600).astype(np.int64) * size + number
    keys, inverse, count = np.unique(both, return_inverse=True, return_counts=True)
    busy = np.bincount(inverse, took_s / MINUTE_S, len(keys))
    hours, first = np.unique(keys // size, return_index=True)
    loads = {}
    for hour, (low, high) in zip(hours.tolist(), pairwise([*first, len(keys)]), strict=True):
        most = low + np.argsort(-busy[low:high], kind="stable")[:BUSIEST]
        loads[hour] = HourLoad(
            runs=int(count[low:high].sum()),
            busiest=tuple(
                JobHourLoad(jobs[int(keys[index] % size)].id, int(count[index]), float(busy[index]))
                for index in most
            ),
        )
    return loads
