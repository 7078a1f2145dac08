"""Keeps the days of a chain apart, because its jobs may pass their data through one table.

A chain is a group of jobs that dependencies connect. On schedule, its days never overlap. These
checks give the same order to missed periods and to repairs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from operator import attrgetter
from typing import Final

from engine.core import limits
from engine.core.clock import MINUTE_US
from engine.core.graphs import reachable
from engine.core.ids import Instant, JobId
from engine.model.jobs.job import Job
from engine.model.pause import pause_of
from engine.model.runs.execution import Execution, Trigger
from engine.model.runs.reason import Reason
from engine.state.dependencies import awaits_only_running_work, job_id_by_name
from engine.state.pause_index import pauses_for
from engine.state.run_queue import waits_in_turn
from engine.state.state import State

WORKER_WAIT_US: Final = 10 * MINUTE_US
"""How long a run that finds no worker holds back the later days of its chain."""


def has_earlier_period_open(state: State, job: Job, fire_us: Instant, now: Instant) -> bool:
    """Return whether another job of a chain is working on an earlier period, or is about to.

    Only jobs with periods of the same length count. The earliest period is never held back, so the
    chain always advances.
    """
    position = job.dates.position_of(fire_us)
    return any(
        other.dates.position_of(time_us) < position
        for other in _reachable(state, job, _neighbors)
        for time_us in _active_times(state, other, now)
    )


def has_earlier_dependent_open(state: State, job: Job, fire_us: Instant, now: Instant) -> bool:
    """Return whether a scheduled run downstream of a job is working on an earlier fire time."""
    runs = active_dependent_runs(state, job, now)
    return any(_needs_earlier_work(run, job.id, fire_us) for run in runs)


def active_dependent_runs(state: State, job: Job, now: Instant) -> Iterator[Execution]:
    """Yield the scheduled runs downstream of a job that are making progress."""
    for other in _reachable(state, job, _dependents):
        yield from (run for run in _scheduled_runs(state, other) if _is_active(state, run, now))


def _needs_earlier_work(run: Execution, job_id: JobId, fire_us: Instant) -> bool:
    times = run.full_context.needs.get(job_id)
    return times[1] <= fire_us if times else run.scheduled_us < fire_us


def _reachable(state: State, job: Job, step: Callable[[State, Job], Iterator[Job]]) -> list[Job]:
    return reachable([job], lambda other: step(state, other), attrgetter("id"))[1:]


def _dependents(state: State, job: Job) -> Iterator[Job]:
    return (state.jobs[key] for key in state.awaited.users.get(job.id, ()))


def _neighbors(state: State, job: Job) -> Iterator[Job]:
    upstreams = (state.jobs.get(job_id_by_name(state, name)) for name in job.spec.depends_on)
    for other in (*filter(None, upstreams), *_dependents(state, job)):
        if other.spec.covers and job.spec.covers and other.spec.covers.unit == job.spec.covers.unit:
            yield other


def _scheduled_runs(state: State, job: Job) -> list[Execution]:
    runs = (state.executions[key] for key in state.open_by_job.get(job.id, ()))
    return [run for run in runs if run.trigger is Trigger.SCHEDULE]


def _active_times(state: State, job: Job, now: Instant) -> Iterator[Instant]:
    """Yield the fire times of a job that are making progress, or that are about to be claimed."""
    runs = _scheduled_runs(state, job)
    yield from (run.scheduled_us for run in runs if _is_active(state, run, now))
    next_us = state.next_us.get(job.id)
    is_blocked = any(not (run.after and waits_in_turn(job)) for run in runs)
    is_full = len(runs) >= limits.QUEUED_RUNS.maximum
    if next_us is None or next_us > now or is_blocked or is_full or job.spec.runs_elsewhere:
        return
    if not pause_of(pauses_for(state, job.id), job, now):
        yield next_us


def _is_active(state: State, run: Execution, now: Instant) -> bool:
    """Return whether a run can end without a user's action, or work that has not started."""
    if run.after:
        return run.id in state.awaited.ready or awaits_only_running_work(state, run)
    if run.wants:
        return now - run.due_us < WORKER_WAIT_US
    if run.wait_reason is Reason.OVERLAP:
        return _is_queue_moving(state, state.jobs[run.job_id], now)
    return run.wait_reason not in (Reason.PAUSE, Reason.POLICY, Reason.REVIEW)


def _is_queue_moving(state: State, job: Job, now: Instant) -> bool:
    """Return whether the runs behind which a job's other runs are queued will end by themselves."""
    runs = (state.executions[key] for key in state.open_by_job[job.id])
    return all(
        _is_active(state, run, now)
        for run in runs
        if run.wait_reason is not Reason.OVERLAP and not (run.after and waits_in_turn(job))
    )
