"""State machine rules for circuit breakers and the runs that wait for their targets."""

from __future__ import annotations

from msgspec import structs

from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.model.circuit import Circuit
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.reason import Reason
from engine.state.levels import Rules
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
from engine.state.remote_attempts import has_session_work, is_tracked
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.endings import end_execution, stop_now
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.slots import update_slot_usage
from engine.state.state import State


@decides(SwitchTarget)
def switch(state: State, command: SwitchTarget, context: Context) -> Decision:
    """Open or close a circuit breaker manually, overriding its detected state."""
    most = limits.CIRCUITS.maximum
    if command.target not in state.circuits and len(state.circuits) >= most:
        message = f"{most:,} targets are open or closed by hand, which is the most"
        return Rejected(code="CONFLICT", message=message, field="target", hint="end one")
    yield TargetsChanged(circuits=(command.circuit(context.at, context.actor),))
    return Accepted(value=command.target)


@decides(RecordTargets)
def record(state: State, command: RecordTargets, context: Context) -> Decision:
    """Record the circuit breaker states that the leader detected; manual ones stay until expiry."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    opened = [circuit for circuit in command.opened if circuit.target not in state.circuits]
    capacity = limits.CIRCUITS.maximum - len(state.circuits)
    circuits = [structs.replace(circuit, since_us=context.at) for circuit in opened[:capacity]]
    for circuit in command.opened:
        stored = state.circuits.get(circuit.target)
        # An open breaker starts or stops letting trial runs through, unless a user has set it.
        if stored is not None and not stored.by and stored.is_tried != circuit.is_tried:
            circuits.append(structs.replace(stored, is_tried=circuit.is_tried))
    closed = tuple(
        name
        for name in command.closed
        if (stored := state.circuits.get(name)) and not _is_manual_override(stored, context.at)
    )
    if circuits or closed:
        yield TargetsChanged(circuits=tuple(circuits), closed=closed)
    return Accepted(value=len(circuits) + len(closed))


def _is_manual_override(circuit: Circuit, at: Instant) -> bool:
    """Return whether a user set the circuit breaker and that setting has not expired."""
    return bool(circuit.by) and circuit.until_us > at


@evolves(TargetsChanged)
def changed(state: State, event: TargetsChanged) -> None:
    """Store the new states of circuit breakers."""
    for name in event.closed:
        del state.circuits[name]
    for circuit in event.circuits:
        state.circuits[circuit.target] = circuit


@decides(PutOffAttempts)
def put_off(state: State, command: PutOffAttempts, context: Context) -> Decision:
    """Make unsent attempts wait for their targets, unless they were restarted meanwhile."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    count = 0
    for deferred in command.attempts:
        execution = state.executions.get(deferred.execution_id)
        if (
            execution is not None
            and execution.status is Status.RUNNING
            and (execution.attempt, execution.attempt_started_us)
            == (deferred.attempt, deferred.begun_us)
            and not (execution.lease and is_tracked(state, execution))
        ):
            count += 1
            if execution.stop_reason and has_session_work(state, execution):
                yield from stop_now(state, execution, execution.stop_reason, context)
                continue
            yield AttemptPutOff(execution=_waiting(execution, deferred, context.rules))
    return Accepted(value=count)


def _waiting(execution: Execution, deferred: PutOff, rules: Rules) -> Execution:
    """Return the run marked as waiting for its target to become available.

    Its concurrency slots are released unless it may still be active.
    """
    waiting = structs.replace(
        execution,
        status=Status.PENDING,
        due_us=deferred.until_us,
        attempt_started_us=0,
        epoch=0,
        node="",
        waited=deferred.waited,
        awaits=deferred.target,
    )
    may_be_active = execution.was_lost or execution.lease is not None
    if may_be_active and rules.yields_slots_while_target_is_down:
        return waiting
    if execution.attempt == 1:
        return structs.replace(waiting, started_us=0, permits=())
    if rules.yields_slots_while_target_is_down and execution.permits:
        return structs.replace(waiting, permits=(), has_yielded=True)
    return waiting


@evolves(AttemptPutOff)
def waits(state: State, event: AttemptPutOff) -> None:
    """Store a run that is now waiting for its target instead of running."""
    execution = event.execution
    previous = state.executions[execution.id]
    if previous.permits:
        update_slot_usage(state, previous, execution)
    state.executions[execution.id] = execution


@decides(GiveUpRuns)
def give_up(state: State, command: GiveUpRuns, context: Context) -> Decision:
    """End the runs that have waited for their target for too long.

    A run that was never sent is skipped if the next fire time replaces it, or if a user opened the
    target's circuit breaker. Every other run fails, so that it is reported and can be replayed.
    """
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    count = 0
    for identity in command.executions:
        run = state.executions.get(identity)
        if run is None or not run.awaits or run.due_us > context.at:
            continue
        count += 1
        until = rfc3339(run.due_us // 1_000_000 * 1_000_000)
        attempt = "sent" if run.attempt == 1 else "tried again"
        reason = f"not {attempt}: it could wait until {until}"
        code, circuit = Reason.TARGET, state.circuits.get(run.awaits)
        is_ordered = circuit is not None and circuit.is_open and bool(circuit.by)
        if is_ordered and context.rules.names_circuits_opened_by_users and run.attempt == 1:
            reason = f"not sent, because a user opened the circuit: it could wait until {until}"
            code = Reason.USER
        is_replaced = (
            context.rules.skips_unsent_scheduled_runs
            and run.trigger is Trigger.SCHEDULE
            and run.lease is None
        )
        is_skipped = run.attempt == 1 and (is_ordered or is_replaced)
        status = Status.SKIPPED if is_skipped else Status.FAILED
        yield end_execution(
            state.dispatched_version(run), run, status, reason, context.at, code=code
        )
    return Accepted(value=count)
