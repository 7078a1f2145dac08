"""Pure functions that plan the next runs of active backfills for the leader to propose."""

from __future__ import annotations

from collections.abc import Iterator

from engine.core.ids import Instant, JobId
from engine.model.jobs.job import Concurrency
from engine.model.runs.backfill import Backfill, BackfillState
from engine.model.runs.outcome import Outcome
from engine.scheduler.planner import moved_times
from engine.state.messages.backfills import BeginBackfill
from engine.state.view import View

PlanningErrors = list[tuple[JobId, Exception]]


def plan_backfills(
    view: View, *, epoch: int, now: Instant
) -> tuple[list[BeginBackfill], PlanningErrors]:
    """Plan as many runs of each active backfill as there is capacity for.

    Return the commands to propose, and the jobs that could not be planned with their errors.

    Args:
        view: the current state. A backfill waits while a pause or a policy holds its job.
        epoch: the leadership epoch in which the runs start.
        now: the current time, in microseconds UTC.
    """
    commands: list[BeginBackfill] = []
    errors: PlanningErrors = []
    for backfill in view.backfills():
        if backfill.state is not BackfillState.RUNNING or backfill.next_us is None:
            continue
        try:
            fires = tuple(_next_backfill_fires(view, backfill, now))
            moved = moved_times(view, backfill.job_id, (fire_us for fire_us, _ in fires))
        except Exception as error:  # an internal error in one job must not stop the others
            errors.append((backfill.job_id, error))
            continue
        if fires:
            commands.append(BeginBackfill(epoch=epoch, id=backfill.id, fires=fires, moved=moved))
    return commands, errors


def _next_backfill_fires(
    view: View, backfill: Backfill, now: Instant
) -> Iterator[tuple[Instant, Instant | None]]:
    job = view.job(backfill.job_id)
    if job is None or view.held_at(job, now) is not None:
        return
    capacity = backfill.parallel - backfill.open
    if job.spec.concurrency is not Concurrency.ALLOW:
        capacity = min(capacity, 0 if view.is_occupied(job) else 1)
    schedule, fire = backfill.fires(view.fires(job)), backfill.next_us
    for _ in range(capacity):
        if fire is None:
            return
        if view.outcome_for_backfill(backfill, fire) is Outcome.OPEN:
            return
        following = schedule.next_after(fire)
        yield fire, following
        fire = following
