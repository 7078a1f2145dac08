"""Plans the next runs of active redrives for the leader to propose."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from engine.core.containment import contained
from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.jobs.job import Concurrency
from engine.model.runs.outcome import Outcome
from engine.model.runs.redrive import Redrive, RedriveState
from engine.state.messages.redrives import BeginRedrive
from engine.state.rules.redrives import CATCH_UP_US
from engine.state.view import View

REDRIVE_BATCH_MAX: Final = 200


def plan_redrives(view: View, *, epoch: int, now: Instant) -> list[BeginRedrive]:
    """Plan the runs of each active redrive that may start now; see `plan_backfills`."""
    commands = []
    for redrive in view.redrives():
        if redrive.state is not RedriveState.RUNNING or redrive.next_us > now:
            continue
        behind_us = min(now - redrive.next_us, CATCH_UP_US)
        capacity = min(REDRIVE_BATCH_MAX, 1 + behind_us // max(1, redrive.every_us))
        with contained("redrive", redrive.id):
            if runs := tuple(_startable_runs(view, redrive, capacity, now)):
                commands.append(BeginRedrive(epoch=epoch, id=redrive.id, runs=runs))
    return commands


def _startable_runs(
    view: View, redrive: Redrive, capacity: int, now: Instant
) -> Iterator[ExecutionId]:
    """Yield a redrive's first runs that can start; one per job if the job forbids overlap."""
    full: set[JobId] = set()
    for run, job_id in redrive.runs:
        if not capacity:
            return
        if job_id in full:
            continue
        job = view.job(job_id)
        if job is not None:
            is_held = view.held_at(job, now) is not None
            overlaps = job.spec.concurrency is Concurrency.ALLOW
            if not overlaps or is_held:
                full.add(job_id)
            if is_held or view.is_occupied(job):
                continue
            context = redrive.contexts.get(run)
            if (
                context
                and view.recent_outcome(job_id, context.work, redrive.failed_us[run])
                is Outcome.OPEN
            ):
                continue
        capacity -= 1
        yield run
