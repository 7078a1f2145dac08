"""Determines which runs of a batch have finished, which are in progress, and which remain."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from analytics.models.batch_fires import FIRES_MAX, batch_fire_times
from analytics.models.batch_skips import SettledFire
from app.features.forecasts.dependencies import awaited_fires
from app.node.services import Services
from engine.core.errors import NotReady
from engine.core.ids import Instant, JobId
from engine.history.queries.workload import runs_in_window
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution, Status, Trigger
from engine.state.view import View

HISTORY_WAIT_S: Final = 5.0


@dataclass(slots=True)
class JobProgress:
    """How far a job has got with its part of a batch. Times are microseconds UTC.

    Attributes:
        is_member: whether it belongs to the batch and has a run in the window.
        finished: the start and end of its first and its latest finished runs in the window.
        was_prevented: whether its dependencies caused a run in the window to be skipped.
        is_held: whether a pause or a policy blocks or blocked one of its fire times in the window.
        open_runs: when each open run started or is due to start, by fire time.
        fires: its fire times in the window that have no run yet, or whose run waits for other jobs.
        awaited: the fire times that other jobs wait for, and that have yet to start.
        settled: the fire times that other jobs wait for, and whose outcome is known.
    """

    is_member: bool = False
    finished: list[tuple[Instant, Instant]] = field(default_factory=list)
    was_prevented: bool = False
    is_held: bool = False
    open_runs: dict[Instant, Instant] = field(default_factory=dict)
    fires: list[Instant] = field(default_factory=list)
    awaited: list[Instant] = field(default_factory=list)
    settled: list[SettledFire] = field(default_factory=list)


def start_of(run: Execution, now_us: Instant) -> Instant:
    """Return when an open run started, or when it is due to start or to be retried."""
    return run.started_us if run.status is Status.RUNNING else max(now_us, run.due_us)


def planned_starts(job: Job, fires: Iterable[Instant]) -> dict[Instant, Instant]:
    """Return the planned start of those of a job's fire times that its start window delays."""
    return {fire: start for fire in fires if (start := job.planned_start(fire)) != fire}


def batch_progress(
    services: Services,
    jobs: Sequence[Job],
    upstream: Sequence[Job],
    since_us: Instant,
    until_us: Instant,
    now_us: Instant,
) -> Mapping[JobId, JobProgress]:
    """Return the progress of a batch's jobs, and of the `upstream` jobs that they depend on.

    Raises:
        NotReady: the window has begun, and this node's history lacks the latest runs.
    """
    view = services.view
    progress = {job.id: JobProgress() for job in (*jobs, *upstream)}
    # A run passes from the schedule to the open runs and on to the history. Reading them in that
    # order may find a run twice, but never misses one.
    unclaimed = {job.id: _unclaimed_fires(view, job, since_us, until_us, now_us) for job in jobs}
    open_runs = {job.id: view.open_executions(job.id) for job in jobs}
    ended: dict[JobId, set[Instant]] = defaultdict(set)
    if jobs and since_us < now_us:
        if not services.history.wait_for(view.applied_index, HISTORY_WAIT_S):
            raise NotReady(
                "this node's history is behind the Raft log; try again, or use another node"
            )
        rows = runs_in_window(services.history, [*unclaimed], since_us, until_us, FIRES_MAX)
        for job_id, fire_us, started_us, completed_us in rows:
            ended[job_id].add(fire_us)
            if started_us is None:
                progress[job_id].was_prevented = True
            else:
                progress[job_id].finished.append((started_us, completed_us))
    for job in jobs:
        own = progress[job.id]
        fires = {fire_us for fire_us in unclaimed[job.id] if view.held_at(job, fire_us) is None}
        own.is_held = len(fires) < len(unclaimed[job.id])
        for run in open_runs[job.id]:
            is_in_batch = (
                run.trigger is Trigger.SCHEDULE and since_us <= run.scheduled_us < until_us
            )
            if not is_in_batch or run.scheduled_us in ended[job.id]:
                continue
            if run.after:
                fires.add(run.scheduled_us)
            else:
                own.open_runs[run.scheduled_us] = start_of(run, now_us)
        own.fires = sorted(fires.difference(own.open_runs, ended[job.id]))
        own.is_member = bool(own.finished or own.open_runs or own.fires)
        if job.enabled and not own.is_held and since_us < now_us:
            passed = batch_fire_times(view.fires(job), since_us - 1, min(now_us, until_us - 1))
            missed = set(passed[-FIRES_MAX:]).difference(ended[job.id], own.open_runs, own.fires)
            own.is_held = any(view.held_at(job, fire_us) for fire_us in missed)
    remaining = {job.id: progress[job.id].fires for job in jobs}
    awaited = awaited_fires(view, [*jobs, *upstream], remaining)
    for job in (*jobs, *upstream):
        for fire_us in awaited.get(job.id, ()):
            _add_awaited_fire(view, job, progress[job.id], fire_us, now_us)
    return progress


def _unclaimed_fires(
    view: View, job: Job, since_us: Instant, until_us: Instant, now_us: Instant
) -> list[Instant]:
    """Return a job's fire times in a window that are in the future, or due and not yet claimed."""
    next_us = view.next_us(job.id) if job.enabled else None
    first_us = max(since_us, min(now_us, next_us or now_us))
    if first_us >= until_us:
        return []
    return batch_fire_times(view.fires(job), first_us - 1, until_us - 1)


def _add_awaited_fire(
    view: View, job: Job, progress: JobProgress, fire_us: Instant, now_us: Instant
) -> None:
    """Add a fire time that other jobs wait for, with the outcome that the scheduler has for it."""
    if fire_us < now_us and not job.enabled:  # the caller asked to treat the job as enabled
        progress.settled.append(SettledFire(fire_us, ran=True, succeeded=True))
        return
    outcome = view.dependency_outcome(job.id, fire_us) if fire_us < now_us else None
    if outcome is not None and outcome.status is not Status.PENDING:
        ran, succeeded = outcome.status is not Status.SKIPPED, outcome.status is Status.SUCCESS
        progress.settled.append(SettledFire(fire_us, ran, succeeded))
    elif outcome is not None and (run := view.execution(outcome.run)) and not run.after:
        progress.open_runs[fire_us] = start_of(run, now_us)
    elif outcome is None and view.held_at(job, fire_us) is not None:
        progress.settled.append(SettledFire(fire_us, ran=False, succeeded=False))
    else:
        progress.awaited.append(fire_us)
