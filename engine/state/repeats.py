"""The work that is being repeated, or was repaired recently.

A backfill, redrive or resume is planned from the history, and checks here what has changed since.
"""

from __future__ import annotations

from itertools import chain, islice
from typing import Any, Final

from msgspec import structs

from engine.core.ids import Instant, JobId
from engine.model.jobs.job import Concurrency, Job
from engine.model.runs.backfill import Backfill
from engine.model.runs.context import enclosing_work, fire_time_key
from engine.model.runs.execution import Execution, Status
from engine.model.runs.outcome import Outcome
from engine.model.runs.work import WorkRecord, open_work
from engine.state.messages.executions import ExecutionEnded
from engine.state.state import State

REPAIRS_MAX: Final = 1_000
"""How many repairs are remembered while no backfill, redrive or repair may need the older ones."""


def recent_outcome(state: State, job_id: JobId, work: str, since_us: Instant = 0) -> Outcome | None:
    """Return whether some work is open, or was repaired since a time; otherwise None."""
    marks = (f"{key}/*" for key in enclosing_work(work) if "/" in work)
    if any(_settled_us(state, key) >= since_us for key in (work, *marks)):
        return Outcome.SUCCEEDED
    return Outcome.OPEN if open_run(state, job_id, work) or is_due_as_step(state, work) else None


def _recent(state: State) -> dict[str, Any]:
    return state.work.recent if state.records_work else state.repairs


def _settled_us(state: State, key: str) -> Instant:
    """Return when a recent repeat of some work succeeded or was rejected; otherwise -1."""
    if not state.records_work:
        return state.repairs.get(key, -1)
    work = state.work.records[key] if key in state.work.recent else None
    if work is None or work.outcome.is_loss or work.status not in (Status.SUCCESS, Status.FAILED):
        return -1
    return work.decided_us


def open_run(state: State, job_id: JobId, work: str) -> Execution | None:
    """Return an open run that does some work, if there is one."""
    runs = (state.executions[key] for key in state.open_by_job.get(job_id, ()))
    return next((run for run in runs if run.full_context.work == work), None)


def is_occupied(state: State, job: Job) -> bool:
    """Return whether a backfill or redrive must wait for other runs of its job."""
    if job.spec.concurrency is Concurrency.ALLOW:
        return False
    runs = (state.executions[key] for key in state.open_by_job.get(job.id, ()))
    return any(not (run.after and state.records_work) for run in runs)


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
    return Outcome.OPEN if is_due or open_run(state, job_id, work) else None


def awaits_backfill(state: State, work: str) -> bool:
    """Return whether a running backfill has yet to start the fire time of some work."""
    return any(backfill.will_run(work) for backfill in state.backfills.values())


def is_due_as_step(state: State, work: str) -> bool:
    """Return whether a workflow may still do some work: in an open run, a retry or a backfill."""
    if "/" not in work:
        return False
    if awaits_backfill(state, work) or state.work.is_in_repair(work.partition("/")[0]):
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
    return at, sum(_settled_us(state, key) == at for key in _recent(state))


def is_repeated_since(state: State, work: str, position: tuple[Instant, int] | None) -> bool:
    """Return whether any part of a workflow's work is open, or was repaired after a position."""
    since_us = position[0] if position else state.now
    if position in (None, repair_position(state, since_us)):
        since_us += 1
    others = [key for key in _recent(state) if _settled_us(state, key) >= since_us]
    others += (run.context.work for run in state.executions.values() if run.context)
    return any(f"{key}/".startswith(f"{work}/") for key in others) or is_due_as_step(state, work)


def record_mark(state: State, run: Execution, *step: str) -> None:
    """Remember that a user marked a workflow run or a step as done, with all the work inside it."""
    _settle_parts(state, run, "/".join((*step, "*")), state.now)


def supersede_steps(state: State, repeat: Execution) -> None:
    """Remember that a repeat of a workflow run has taken over the steps that failed before it."""
    if state.records_work:
        _settle_parts(state, repeat, "*", state.now - 1)
    else:
        state.repairs[f"{repeat.full_context.work}/*"] = state.now - 1


def record_repeated_parts(state: State, event: ExecutionEnded) -> None:
    """Remember what a finished repeat or step means for the steps inside its work."""
    run = event.execution
    if event.settles_work:
        if not run.started_us:
            record_mark(state, run)
    elif run.started_us and state.jobs[run.job_id].spec.is_workflow:
        _settle_parts(state, run, "", state.now)  # some of them may have succeeded


def _settle_parts(state: State, run: Execution, path: str, at: Instant) -> None:
    whole = open_work(run)
    parts = structs.replace(
        whole,
        key=f"{whole.key}/{path}",
        outcome=Outcome.SUCCEEDED,
        status=Status.SUCCESS,
        decided_us=at,
        decided_index=state.applied_index,
    )
    remember(state, parts)


def remember(state: State, work: WorkRecord) -> None:
    """Store a record among the recent ones."""
    recent = _recent(state)
    if state.records_work:
        recent.pop(work.key, None)
        state.work.records[work.key], recent[work.key] = work, None
    else:
        recent[work.key] = work.decided_us
    if len(recent) >= 2 * REPAIRS_MAX and not len(recent) % REPAIRS_MAX:
        _forget_repairs(state)


def _forget_repairs(state: State) -> None:
    """Forget the older repairs, except those that a backfill, redrive or repair still needs."""
    redriven = {
        work
        for redrive in state.redrives.values()
        for context in redrive.contexts.values()
        for work in enclosing_work(context.work)
    }
    # The earliest fire time of each job that a backfill has yet to run or to skip as done.
    cursors: dict[JobId, Instant] = {}
    for backfill in state.backfills.values():
        if backfill.skips_done and (next_us := backfill.next_us) is not None:
            cursors[backfill.job_id] = min(next_us, cursors.get(backfill.job_id, next_us))
    recent, ledger, in_repair = _recent(state), state.work, _needed_by_repairs(state)
    for work in [*islice(recent, len(recent) - REPAIRS_MAX)]:
        job_id, _, fire = work.partition("@")
        is_ahead = job_id in cursors and fire.isdigit() and int(fire) >= cursors[job_id]
        is_redriven = work.removesuffix("/*") in redriven
        is_in_repair = work.partition("/")[0] in in_repair
        if is_ahead or is_redriven or is_in_repair:
            continue
        del recent[work]
        if record := ledger.records.get(work):
            if record.is_repeated:
                ledger.forgotten_index = max(ledger.forgotten_index, record.decided_index)
            ledger.release([work])


def _needed_by_repairs(state: State) -> set[str]:
    needed = set[str]()
    for repair in state.work.repairs.values():
        for work in chain.from_iterable(repair.queues.values()):
            needed.update([work], *(keys for _, keys in repair.items[work].needs))
    return needed
