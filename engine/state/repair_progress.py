"""Decides what each item of a repair does next, and records its progress."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from msgspec import structs

from engine.core.ids import Instant
from engine.model.jobs.job import Job
from engine.model.jobs.requirements import judge_repair
from engine.model.pause import pause_of
from engine.model.pause_document import describe_pause
from engine.model.runs.execution import Status
from engine.model.runs.outcome import Outcome
from engine.model.runs.repair import ItemState, Repair, RepairItem
from engine.model.runs.work import WorkRecord
from engine.state.chains import active_dependent_runs, has_earlier_dependent_open
from engine.state.dependencies import as_dependency
from engine.state.messages.executions import ExecutionEnded
from engine.state.pause_index import pauses_for
from engine.state.repeats import open_run
from engine.state.state import State
from engine.state.waiting_runs import recheck_dependents

REASON_MAX: Final = 300
_RESULTS: Final = {
    Outcome.SUCCEEDED: ItemState.SUCCEEDED,
    Outcome.FAILED: ItemState.FAILED,
    Outcome.MISSED: ItemState.BLOCKED,
    Outcome.SKIPPED: ItemState.CANCELLED,
}


def next_items(state: State, repair: Repair, at: Instant) -> Iterator[RepairItem]:
    """Yield the next item of each job that can start or end now, in its new state."""
    heads = [repair.items[keys[0]] for keys in repair.queues.values()]
    waiting = [item for item in heads if item.state is ItemState.WAITING]
    capacity = repair.parallel - (len(heads) - len(waiting))
    if repair.pace:
        capacity = min(capacity, int(at >= repair.pace.next_us))
    turns = _current_turns(repair)
    for item in sorted(waiting, key=lambda item: item.position):
        if capacity <= 0:
            return
        if item.turn > turns[item.chain]:
            continue
        if (checked := check_item(state, repair, item, at)).state is not ItemState.WAITING:
            capacity -= checked.state is ItemState.RUNNING
            yield checked


def _current_turns(repair: Repair) -> dict[int, int]:
    """Return the earliest turn of each chain that has unfinished items."""
    turns: dict[int, int] = {}
    for keys in repair.queues.values():
        item = repair.items[keys[0]]
        turns[item.chain] = min(item.turn, turns.get(item.chain, item.turn))
    return turns


def check_item(state: State, repair: Repair, item: RepairItem, at: Instant) -> RepairItem:
    """Return a waiting item with its next state, or with the reason why it still waits."""

    def becomes(next_state: ItemState, reason: str = "", run: str = "") -> RepairItem:
        return structs.replace(item, state=next_state, reason=reason, run=run)

    job, work = state.jobs.get(item.job_id), state.work.records.get(item.work)
    if job is None or job.namespace not in repair.namespaces:
        return becomes(ItemState.BLOCKED, "the job was deleted or moved")
    if run := open_run(state, job.id, item.work):
        return becomes(ItemState.WAITING, f"run {run.id} is doing the same work")
    if work and work.decided_index > repair.planned_index:
        return becomes(_RESULTS[work.outcome], "it was repeated outside this repair", work.run)
    # A mark starts no work, so neither dependencies nor pauses hold it back.
    if item.action.is_mark:
        return becomes(ItemState.RUNNING)
    verdict = judge_repair(job, item.fire_us, needed_work(state, repair, item))
    if verdict.unmet:
        return becomes(ItemState.BLOCKED, verdict.unmet)
    if verdict.awaits:
        return becomes(ItemState.WAITING, f"waits for {verdict.awaits}")
    if pause := pause_of(pauses_for(state, job.id), job, at):
        return becomes(ItemState.WAITING, f"waits for the end of a pause ({describe_pause(pause)})")
    # An item with a turn is part of a chain that repeats one day at a time. Starting it early would
    # replace data that a dependent is still reading for another day.
    if item.turn and has_earlier_dependent_open(state, job, item.fire_us, at):
        return becomes(ItemState.WAITING, "waits for its dependents to finish an earlier day")
    if item.turn and _has_later_dependent_open(state, repair, job, item, at):
        return becomes(ItemState.WAITING, "waits for its dependents to finish a later day")
    if job.spec.is_workflow and _are_steps_repeated(state, repair, item):
        return becomes(
            ItemState.BLOCKED, "some of its steps were repeated meanwhile; repair it again"
        )
    return becomes(ItemState.RUNNING)


def needed_work(state: State, repair: Repair, item: RepairItem) -> dict[str, list[WorkRecord]]:
    """Return the work that an item depends on. Of other items, only new results count."""

    def current(key: str) -> WorkRecord:
        work, other = state.work.records[key], repair.items.get(key)
        if other is None:
            return as_dependency(state, work, state.jobs[item.job_id])
        if other.state in (ItemState.WAITING, ItemState.RUNNING):
            return work.opened()
        if work.decided_index > repair.planned_index:
            return work
        return structs.replace(work, status=Status.SKIPPED, reason="")

    return {name: [*map(current, keys)] for name, keys in item.needs}


def _has_later_dependent_open(
    state: State, repair: Repair, job: Job, item: RepairItem, at: Instant
) -> bool:
    """Return whether scheduled runs may be reading a later day, which the repair has done first.

    Runs that came due after that do not count, so a busy dependent cannot hold a repair for ever.
    """
    due_us = min((run.scheduled_us for run in active_dependent_runs(state, job, at)), default=None)
    if due_us is None:
        return False
    later_work = (
        state.work.records.get(other.work)
        for other in repair.items.values()
        if other.chain == item.chain and other.turn < item.turn and other.fire_us > item.fire_us
    )
    return any(work is not None and work.decided_us >= due_us for work in later_work)


def _are_steps_repeated(state: State, repair: Repair, item: RepairItem) -> bool:
    """Return whether the plan of a workflow's resume is outdated."""
    records, prefix = state.work.records, f"{item.work}/"
    if any(
        run.context and run.context.work.startswith(prefix) for run in state.executions.values()
    ):
        return True
    steps = (records[key] for key in state.work.recent if key.startswith(prefix))
    return any(step.decided_index > repair.planned_index for step in steps)


def finish_item(state: State, event: ExecutionEnded) -> None:
    """Record the result of a repair's run."""
    repair = state.work.repairs[event.execution.repair or ""]
    item = repair.items[event.execution.full_context.work]
    reason = "" if event.status is Status.SUCCESS else event.cause_for_state[:REASON_MAX]
    store_item(state, repair, structs.replace(item, state=_RESULTS[event.outcome], reason=reason))


def store_item(state: State, repair: Repair, item: RepairItem) -> None:
    """Store an item that has started or ended, and end its repair after the last one."""
    repair.items[item.work] = structs.replace(item, context=None, checkpoint=None, needs=())
    if item.state is ItemState.RUNNING:
        if repair.pace and not item.action.is_mark:
            repair.pace = structs.replace(repair.pace, next_us=state.now + repair.pace.interval_us)
        return
    queue = repair.queues[item.job_id]
    queue.remove(item.work)
    if not queue:
        del repair.queues[item.job_id]
    if not repair.queues:
        repair.ended_us = state.now
    recheck_dependents(state, item.job_id)
