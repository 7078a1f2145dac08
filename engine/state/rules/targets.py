"""Targets that take no runs, and the runs that wait for them."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.model.circuit import Circuit
from engine.model.execution import Execution, Status, Trigger
from engine.state.messages import Accepted, Rejected
from engine.state.messages.targets import (
    AttemptPutOff,
    GiveUpRuns,
    PutOff,
    PutOffAttempts,
    RecordTargets,
    SwitchTarget,
    TargetsChanged,
)
from engine.state.rules.cluster import fenced
from engine.state.rules.endings import end_execution
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.shares import move
from engine.state.state import State

CIRCUITS_MAX: Final = 1_000
"""Of more targets, the others are known to the leader alone."""


@decides(SwitchTarget)
def switch(state: State, command: SwitchTarget, context: Context) -> Decision:
    """What a person says of a target holds, whatever was found out of it."""
    if command.target not in state.circuits and len(state.circuits) >= CIRCUITS_MAX:
        message = f"{CIRCUITS_MAX:,} targets are open or closed by hand, which is the most"
        return Rejected(code="CONFLICT", message=message, field="target", hint="end one")
    yield TargetsChanged(circuits=(command.circuit(context.at, context.actor),))
    return Accepted(value=command.target)


@decides(RecordTargets)
def record(state: State, command: RecordTargets, context: Context) -> Decision:
    """Take in what the leader finds; what a person said stays until its end."""
    if refusal := fenced(state, command.epoch):
        return refusal
    opened = [one for one in command.opened if one.target not in state.circuits]
    room = CIRCUITS_MAX - len(state.circuits)
    circuits = [structs.replace(one, since_us=context.at) for one in opened[:room]]
    for one in command.opened:
        known = state.circuits.get(one.target)
        if known is not None and not known.by and known.is_tried != one.is_tried:
            circuits.append(structs.replace(known, is_tried=one.is_tried))
    closed = tuple(
        name
        for name in command.closed
        if (known := state.circuits.get(name)) and not _holds(known, context.at)
    )
    if circuits or closed:
        yield TargetsChanged(circuits=tuple(circuits), closed=closed)
    return Accepted(value=len(circuits) + len(closed))


def _holds(circuit: Circuit, at: Instant) -> bool:
    """Whether a person said it, and it has not ended."""
    return bool(circuit.by) and circuit.until_us > at


@evolves(TargetsChanged)
def changed(state: State, event: TargetsChanged) -> None:
    """The circuits as they are now."""
    for name in event.closed:
        del state.circuits[name]
    for circuit in event.circuits:
        state.circuits[circuit.target] = circuit


@decides(PutOffAttempts)
def put_off(state: State, command: PutOffAttempts, context: Context) -> Decision:
    """Attempts that were not sent wait; one that was begun again since is another."""
    if refusal := fenced(state, command.epoch):
        return refusal
    count = 0
    for one in command.attempts:
        execution = state.executions.get(one.execution_id)
        if (
            execution is not None
            and execution.status is Status.RUNNING
            and (execution.attempt, execution.attempt_started_us) == (one.attempt, one.begun_us)
        ):
            count += 1
            yield AttemptPutOff(execution=_waiting(execution, one, context.level))
    return Accepted(value=count)


def _waiting(execution: Execution, one: PutOff, level: int) -> Execution:
    """The execution as it waits. It releases its permits unless it may still be working."""
    waiting = structs.replace(
        execution,
        status=Status.PENDING,
        due_us=one.until_us,
        attempt_started_us=0,
        epoch=0,
        node="",
        waited=one.waited,
        awaits=one.target,
    )
    was_lost = execution.attempt - 1 > execution.failures
    if level >= 4 and (was_lost or execution.lease is not None):
        return waiting
    if execution.attempt == 1:
        return structs.replace(waiting, started_us=0, permits=())
    if level >= 4 and execution.permits:
        return structs.replace(waiting, permits=(), has_yielded=True)
    return waiting


@evolves(AttemptPutOff)
def waits(state: State, event: AttemptPutOff) -> None:
    """It runs no more."""
    execution = event.execution
    known = state.executions[execution.id]
    if known.permits:
        move(state, known, execution)
    state.executions[execution.id] = execution


@decides(GiveUpRuns)
def give_up(state: State, command: GiveUpRuns, context: Context) -> Decision:
    """End the runs that have waited for their target for too long.

    A run that was never sent is skipped if the next fire time replaces it, or if a user opened the
    target. Every other run fails, so that it is reported and can be replayed.
    """
    if refusal := fenced(state, command.epoch):
        return refusal
    count = 0
    for identity in command.executions:
        one = state.executions.get(identity)
        if one is None or not one.awaits or one.due_us > context.at:
            continue
        count += 1
        until = rfc3339(one.due_us // 1_000_000 * 1_000_000)
        attempt = "sent" if one.attempt == 1 else "tried again"
        reason = f"not {attempt}: it could wait until {until}"
        circuit = state.circuits.get(one.awaits)
        is_ordered = circuit is not None and circuit.is_open and bool(circuit.by)
        is_replaced = context.level >= 4 and one.trigger is Trigger.SCHEDULE and one.lease is None
        is_skipped = one.attempt == 1 and (is_ordered or is_replaced)
        status = Status.SKIPPED if is_skipped else Status.FAILED
        yield end_execution(state.sent_by(one), one, status, reason, context.at)
    return Accepted(value=count)
