"""The work that is being repeated, or was repaired recently.

A backfill, redrive or resume is planned from the history, and checks here what has changed since.
"""

from __future__ import annotations

from itertools import islice
from typing import Final

from engine.core.ids import Instant, JobId
from engine.model.runs.backfill import Backfill
from engine.model.runs.context import enclosing_work, fire_time_key
from engine.model.runs.execution import Execution, Status
from engine.model.runs.outcome import Outcome, is_decisive, outcome_of
from engine.state.messages.executions import ExecutionEnded
from engine.state.state import State

REPAIRS_MAX: Final = 1_000
"""How many repairs are remembered while no backfill or redrive may need the older ones."""


def recent_outcome(state: State, job_id: JobId, work: str, since_us: Instant = 0) -> Outcome | None:
    """Return whether some work is open, or was repaired since a time; otherwise None."""
    marks = (f"{key}/*" for key in enclosing_work(work) if "/" in work)
    if any(state.repairs.get(key, -1) >= since_us for key in (work, *marks)):
        return Outcome.SUCCEEDED
    return Outcome.OPEN if _is_open(state, job_id, work) or is_due_as_step(state, work) else None


def _is_open(state: State, job_id: JobId, work: str) -> bool:
    runs = (state.executions[key] for key in state.open_by_job.get(job_id, ()))
    return any(run.full_context.work == work for run in runs)


def outcome_for_backfill(state: State, backfill: Backfill, fire_us: Instant) -> Outcome | None:
    """Return `open` if a backfill must wait at a fire time, and `succeeded` if it leaves it out.

    It waits for the schedule's own run, so that the two end in a definite order.
    """
    job_id, work = backfill.job_id, fire_time_key(backfill.job_id, fire_us)
    if backfill.skips_done:
        return recent_outcome(state, job_id, work)
    if not state.rules.backfills_wait_for_open_work:
        return None
    is_due = state.next_us.get(job_id, fire_us + 1) <= fire_us
    return Outcome.OPEN if is_due or _is_open(state, job_id, work) else None


def awaits_backfill(state: State, work: str) -> bool:
    """Return whether a running backfill has yet to start the fire time of some work."""
    return any(backfill.will_run(work) for backfill in state.backfills.values())


def is_due_as_step(state: State, work: str) -> bool:
    """Return whether a workflow may still do some work: in an open run, a retry or a backfill."""
    if "/" not in work:
        return False
    if awaits_backfill(state, work):
        return True
    for key, flow in state.flows.items():
        run = state.executions[key]
        if (path := work.removeprefix(f"{run.full_context.work}/")) != work:
            has_retry = run.failures + 1 < state.job_of(run).spec.retry_policy.max_attempts
            step, will_retry = path.partition("/")[0], has_retry or run.status is Status.PENDING
            if step not in flow.succeeded and (will_retry or step not in flow.failed):
                return True
    return False


def repair_position(state: State, at: Instant) -> tuple[Instant, int]:
    """Return a log time with its number of repairs, since several entries can share a time."""
    return at, [*state.repairs.values()].count(at)


def is_repeated_since(state: State, work: str, position: tuple[Instant, int] | None) -> bool:
    """Return whether any part of a workflow's work is open, or was repaired after a position."""
    since_us = position[0] if position else state.now
    if position in (None, repair_position(state, since_us)):
        since_us += 1
    others = [key for key, at in state.repairs.items() if at >= since_us]
    others += (run.context.work for run in state.executions.values() if run.context)
    return any(f"{key}/".startswith(f"{work}/") for key in others) or is_due_as_step(state, work)


def record_mark(state: State, run: Execution, *step: str) -> None:
    """Remember that a user marked a workflow run or a step as done, with all the work inside it."""
    _remember(state, "/".join((run.full_context.work, *step, "*")))


def supersede_steps(state: State, repeat: Execution) -> None:
    """Remember that a repeat of a workflow run has taken over the steps that failed before it."""
    state.repairs[f"{repeat.full_context.work}/*"] = state.now - 1


def settles_work(repeat: ExecutionEnded) -> bool:
    """Return whether a repeat leaves nothing to repair: it succeeded, or a user rejected it."""
    is_loss = outcome_of(repeat.status, repeat.reason).is_loss
    return not is_loss and decides_work(Outcome.FAILED, repeat)


def decides_work(before: Outcome, repeat: ExecutionEnded) -> bool:
    """Return `is_decisive` for a repeat that has ended."""
    return is_decisive(before, repeat.status, repeat.reason, repeat.execution.trigger)


def record_repair(state: State, event: ExecutionEnded) -> None:
    """Remember what a finished repeat or step means for its work."""
    run, work = event.execution, event.execution.full_context.work
    if decides_work(Outcome.SUCCEEDED, event):
        state.repairs.pop(work, None)
    if settles_work(event):
        _remember(state, work)
        if not run.started_us:
            record_mark(state, run)
    elif run.started_us and state.jobs[run.job_id].spec.is_workflow:
        _remember(state, f"{work}/")  # some of its steps may have succeeded


def _remember(state: State, key: str) -> None:
    repairs = state.repairs
    repairs[key] = state.now
    if len(repairs) >= 2 * REPAIRS_MAX and not len(repairs) % REPAIRS_MAX:
        _forget_repairs(state)


def _forget_repairs(state: State) -> None:
    """Forget the older repairs, except those that a backfill or redrive has yet to reach."""
    redriven = {
        work
        for redrive in state.redrives.values()
        for context in redrive.contexts.values()
        for work in enclosing_work(context.work)
    }
    cursors: dict[JobId, Instant] = {}
    for backfill in state.backfills.values():
        if backfill.skips_done and (next_us := backfill.next_us) is not None:
            cursors[backfill.job_id] = min(next_us, cursors.get(backfill.job_id, next_us))
    for work in [*islice(state.repairs, len(state.repairs) - REPAIRS_MAX)]:
        job_id, _, fire = work.partition("@")
        is_ahead = job_id in cursors and fire.isdigit() and int(fire) >= cursors[job_id]
        if not is_ahead and work.removesuffix("/*") not in redriven:
            del state.repairs[work]
