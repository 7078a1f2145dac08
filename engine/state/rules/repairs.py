"""State machine rules that start, advance and cancel repairs."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from msgspec import UNSET, structs

from engine.core.ids import repair_execution_id
from engine.model.jobs.requirements import outputs_of
from engine.model.runs.execution import Status
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.repair import Action, ItemState, Repair, RepairItem
from engine.state import caps
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.executions import ExecutionAdded
from engine.state.messages.repairs import (
    AdvanceRepair,
    CancelRepair,
    RepairAdvanced,
    RepairCancelled,
    RepairStarted,
    StartRepair,
)
from engine.state.repair_progress import needed_work, next_items, store_item
from engine.state.repeats import remember
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.endings import end_execution, stop
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.resumes import flow_prepared_event
from engine.state.rules.runs import add_run, mark_as_done, new_run
from engine.state.state import State

RETAINED_MAX: Final = 30
"""How many repairs a namespace retains. The runs of older ones stay in the history."""
ITEMS_PER_ENTRY: Final = 200


@decides(StartRepair)
def start(state: State, command: StartRepair, context: Context) -> Decision:
    """Start a repair, unless its plan cannot be checked against what has happened since."""
    repair, ledger = command.repair, state.work
    if repair.id in ledger.repairs:
        return Accepted(value=repair.id)
    if refusal := caps.reject_over_limit(state, caps.REPAIRS, {repair.namespaces[0]: 1}):
        return refusal
    is_outdated = ledger.forgotten_index > repair.planned_index or any(
        # Its run has ended, and nothing recorded the result.
        work.outcome is Outcome.OPEN
        and work.key not in ledger.records
        and work.run not in state.executions
        for work in command.known
    )
    if is_outdated or any(map(ledger.is_in_repair, repair.items)):
        message = "some of this work was repeated while the repair was being planned"
        return Rejected(code="CONFLICT", message=message, field="plan", hint="try again")
    yield RepairStarted(repair=replace(repair, started_us=context.at), known=command.known)
    return Accepted(value=repair.id)


@evolves(RepairStarted)
def started(state: State, event: RepairStarted) -> None:
    """Store a repair, and the outcomes that it needs from the history."""
    ledger = state.work
    repair = replace(event.repair, items=dict(event.repair.items), queues={})
    for item in repair.items.values():
        repair.queues.setdefault(item.job_id, []).append(item.work)
    stored = ((key, other.namespaces[0], not other.queues) for key, other in ledger.repairs.items())
    for identity in caps.surplus_ids(state, repair.namespaces[0], stored, RETAINED_MAX):
        del ledger.repairs[identity]
    ledger.repairs[repair.id] = repair
    for work in event.known:
        own = ledger.records.get(work.key)
        if own is None or not own.job_id:  # an earlier release recorded only that it was settled
            own = work
        elif own.outcome is Outcome.OPEN and own.run not in state.executions:
            own = work  # an earlier repair recorded a repeat that then decided nothing
        elif work.has_other_result and own.decided_index <= repair.planned_index:
            own = structs.replace(own, outputs=work.outputs)  # only the history knows that run
        elif own.run == work.run:  # outputs are not stored before a job has dependents
            own = structs.replace(
                own, outputs=own.outputs or work.outputs, stand_in=work.stand_in or own.stand_in
            )
        remember(state, own)


@decides(AdvanceRepair)
def advance(state: State, command: AdvanceRepair, context: Context) -> Decision:
    """Start the items whose dependencies are met, and end those that cannot or need not run."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    repair, count = state.work.repairs.get(command.id), 0
    while (
        repair and count < ITEMS_PER_ENTRY and (items := [*next_items(state, repair, context.at)])
    ):
        count += len(items)
        for item in items:
            is_newly_lost = item.state is ItemState.BLOCKED and not item.was_lost
            if item.state is ItemState.RUNNING or (is_newly_lost and item.job_id in state.jobs):
                yield from _start_item(state, repair, item)
            else:
                yield RepairAdvanced(id=repair.id, item=item)
    return Accepted(value=count)


def _start_item(state: State, repair: Repair, item: RepairItem) -> Iterator[Event]:
    job, context = state.stable_version(state.jobs[item.job_id]), item.context
    assert context is not None
    context = structs.replace(context, checked_us=state.now)
    if job.spec.reads_upstream and item.needs and not (item.checkpoint and context.upstream):
        context = structs.replace(context, upstream=outputs_of(needed_work(state, repair, item)))
    run = new_run(
        state,
        job,
        repair_execution_id(repair.id, item.work),
        context,
        replay_of=item.repeats,
        repair=repair.id,
        repeats_success=item.action in (Action.RUN_AGAIN, Action.MARK_WRONG) or UNSET,
    )
    yield RepairAdvanced(
        id=repair.id, item=structs.replace(item, run=run.id, state=ItemState.RUNNING)
    )
    if item.state is ItemState.BLOCKED:  # it is recorded as missed, so the next repair finds it
        reason = f"dependencies: {item.reason}"
        yield ExecutionAdded(execution=run)
        yield end_execution(job, run, Status.SKIPPED, reason, state.now, code=Reason.DEPENDENCY)
        return
    if item.action is Action.MARK_DONE:
        yield from mark_as_done(state, job, run, repair.note)
        return
    if item.action is Action.MARK_WRONG:
        # The outcome stays a success. The reason is the flag that makes the work out of date.
        reason = f"marked as wrong: {repair.note}"
        yield ExecutionAdded(execution=run)
        yield end_execution(job, run, Status.SUCCESS, reason, state.now, code=Reason.MARKED_WRONG)
        return
    if job.spec.is_workflow and (context.inputs or item.checkpoint):
        yield flow_prepared_event(state, job, run.id, context.inputs, checkpoint=item.checkpoint)
    yield add_run(state, run)


@evolves(RepairAdvanced)
def advanced(state: State, event: RepairAdvanced) -> None:
    """Store an item in its new state."""
    store_item(state, state.work.repairs[event.id], event.item)


@decides(CancelRepair)
def cancel(state: State, command: CancelRepair, context: Context) -> Decision:
    """Cancel a repair and those of its runs that have not started. This is idempotent."""
    repair = state.work.repairs.get(command.id)
    if repair is None:
        return Rejected(code="NOT_FOUND", message=f"there is no repair {command.id}", field="id")
    if repair.queues:
        yield RepairCancelled(id=repair.id)
    for keys in [*repair.queues.values()]:
        if not (run := state.executions[repair.items[keys[0]].run]).started_us:
            yield from stop(state, run, f"its repair was cancelled by {context.actor}", context)
    return Accepted(value=repair.id)


@evolves(RepairCancelled)
def cancelled(state: State, event: RepairCancelled) -> None:
    """End the items of a repair that are still waiting."""
    repair = state.work.repairs[event.id]
    repair.is_cancelled = True
    for item in repair.items.values():
        if item.state is ItemState.WAITING:
            store_item(state, repair, structs.replace(item, state=ItemState.CANCELLED))
