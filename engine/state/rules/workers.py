"""Workers take runs and report them; whoever is silent for too long loses what it has."""

from __future__ import annotations

from collections.abc import Collection, Generator
from typing import Final

from msgspec import structs

from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.guard.places import Places
from engine.model.execution import (
    ELSEWHERE,
    AttemptOutcome,
    AttemptResult,
    Execution,
    Lease,
    Status,
)
from engine.model.steps import steps_until
from engine.state.broadcast import why_stranded
from engine.state.command_leases import is_node_command
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.executions import AttemptBegun, ExecutionQueued
from engine.state.messages.pings import RunReported
from engine.state.messages.workers import (
    AttemptsGiven,
    ClaimAttempts,
    DismissWorker,
    EndLeases,
    NoteWorkers,
    RegisterWorker,
    ReportAttempts,
    WorkerGone,
    WorkerJoined,
    WorkersHeard,
)
from engine.state.rules.attempts import conclude, lose_attempt
from engine.state.rules.cleanup import time_out
from engine.state.rules.endings import end_execution
from engine.state.rules.pings import SAID_MAX, joined
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.shares import admitted
from engine.state.shares import is_bounded
from engine.state.state import State
from engine.state.workers import (
    FORGOTTEN_US,
    Worker,
    exceeded_timeout,
    forsaken,
    lines_for,
    next_for,
    overdue,
    runs_by_worker,
)

WORKERS_MAX: Final = 10_000
OVERRUN_US: Final = 30 * SECOND_US
"""So long after a job's time-out its worker has to report that."""
_WAITED_US: Final = SECOND_US
"""Who waited for less did not wait."""


@decides(RegisterWorker)
def register(state: State, command: RegisterWorker, context: Context) -> Decision:
    """Another process takes over a name of its own; one of others it gets when that is silent."""
    known = state.workers.known.get(command.worker)
    if known is None and len(state.workers.known) >= WORKERS_MAX:
        message = f"there are {WORKERS_MAX:,} workers, which is the most"
        return Rejected(code="CONFLICT", message=message, field="name", hint="end some")
    if known is not None and known.by != context.actor and not known.is_silent(context.at):
        message = f"another key's worker is called {command.worker}"
        return Rejected(code="CONFLICT", message=message, field="name", hint="take another name")
    if known is not None and known.session != command.session:
        error = f"the worker {command.worker} began anew"
        yield from _lose(state, _runs_of(state, command.worker), error, context)
    fresh = Worker(
        name=command.worker,
        session=command.session,
        labels=command.labels,
        by=context.actor,
        version=command.version,
        places=command.places,
        since_us=context.at,
        heard_us=context.at,
    )
    if context.level >= 4:
        fresh = structs.replace(fresh, namespaces=command.namespaces, others=command.others)
    yield WorkerJoined(worker=fresh)
    return Accepted()


@evolves(WorkerJoined)
def joined_in(state: State, event: WorkerJoined) -> None:
    """It is there."""
    state.workers.known[event.worker.name] = event.worker


@decides(ClaimAttempts)
def claim(state: State, command: ClaimAttempts, context: Context) -> Decision:
    """Each run goes to one worker; one whose places are taken gets in line for them instead."""
    if refusal := _stranger(state, command.worker, command.session):
        return refusal
    worker = state.workers.known[command.worker]
    places = Places(frozenset(command.namespaces), command.others)
    if context.level >= 4 and places != worker.scope:
        worker = structs.replace(worker, namespaces=command.namespaces, others=command.others)
        yield WorkerJoined(worker=worker)
    if command.turn <= worker.turn:  # of an earlier one nobody waits for the answer any more
        return Accepted(value=list(worker.given) if command.turn == worker.turn else [])
    lines = lines_for(state, worker.all_labels)
    given: list[str] = []
    while len(given) < command.most:
        execution = next_for(state, lines, places)
        if execution is None:
            break
        job = state.job_of(execution)
        running = _begun_by(worker, execution, job.version, job.spec.timeout_us, context.at)
        if not execution.is_admitted and not execution.permits and is_bounded(state, job):
            running = admitted(state, job, execution, running)
            if running.status is Status.PENDING:
                yield ExecutionQueued(execution=running)
                continue
        yield AttemptBegun(execution=running, claimed=False, next_us=None)
        given.append(execution.id)
    if given:
        yield AttemptsGiven(
            worker=worker.name, turn=command.turn, given=tuple(given), at=context.at
        )
    return Accepted(value=given)


def _begun_by(
    worker: Worker, execution: Execution, version: int, timeout_us: int, at: Instant
) -> Execution:
    return structs.replace(
        execution,
        job_version=version,
        status=Status.RUNNING,
        started_us=execution.started_us or at,
        attempt_started_us=at,
        epoch=ELSEWHERE,
        node=worker.name,
        wants=(),
        has_yielded=False,
        waited=execution.waited if at - execution.due_us >= _WAITED_US else "",
        lease=Lease(worker=worker.name, until_us=at + timeout_us + OVERRUN_US, heard_us=at),
    )


def _stranger(state: State, name: str, session: str) -> Rejected | None:
    """The refusal of a process that is not the worker of that name."""
    worker = state.workers.known.get(name)
    if worker is None:
        message = f"there is no worker {name}"
        return Rejected(code="NOT_FOUND", message=message, field="name", hint="register it")
    if worker.session != session:
        message = f"another process is the worker {name} by now"
        hint = "give each worker a name of its own"
        return Rejected(code="CONFLICT", message=message, field="session", hint=hint)
    return None


@evolves(AttemptsGiven)
def given(state: State, event: AttemptsGiven) -> None:
    """What it got is remembered until its next claim."""
    worker = state.workers.known[event.worker]
    state.workers.known[event.worker] = structs.replace(
        worker, turn=event.turn, given=event.given, heard_us=event.at, is_lost=False
    )


@decides(ReportAttempts)
def report(state: State, command: ReportAttempts, context: Context) -> Decision:
    """Never refused: what is late, or about what somebody else runs, changes nothing."""
    late = []
    for place, result in enumerate(command.results):
        execution = _reported(state, command.worker, result.execution_id, result.attempt, context)
        if execution is None:
            late.append(place)
            continue
        reported = result if command.worker else _at_target(execution, result, context.at)
        # A time may have stamped it that has been set back since.
        reported = structs.replace(reported, finished_us=min(reported.finished_us, context.at))
        if reported.outcome is AttemptOutcome.LOST and context.level >= 4:
            yield from lose_attempt(state, execution, context, reported.error, reported=reported)
        else:
            yield from conclude(state, execution, reported, context)
    for place, said in enumerate(command.said, len(command.results)):
        execution = _reported(state, command.worker, said.execution_id, said.attempt, context)
        if execution is None:
            late.append(place)
            continue
        lease = execution.lease and structs.replace(execution.lease, heard_us=context.at)
        if command.worker:  # a piece may end within a line
            text = (execution.said + said.text)[-SAID_MAX:]
        else:
            text = joined(execution.said, said.text)
        heard = structs.replace(execution, said=text, lease=lease)
        yield RunReported(execution=heard, text=said.text)
    return Accepted(value=late)


def _reported(
    state: State, worker: str, execution_id: str, attempt: int, context: Context
) -> Execution | None:
    """The run of a report, if that attempt is under way, and with whoever reports it."""
    execution = state.executions.get(execution_id)
    if (
        execution is None
        or execution.status is not Status.RUNNING
        or execution.attempt != attempt
        or (execution.lease.worker if execution.lease else "") != worker
    ):
        return None
    known = state.workers.known.get(worker)
    return execution if not worker or (known and known.by == context.actor) else None


def _at_target(execution: Execution, result: AttemptResult, at: Instant) -> AttemptResult:
    """What a target reports of itself, with what was known before."""
    return structs.replace(
        result,
        started_us=execution.attempt_started_us,
        finished_us=max(at, execution.attempt_started_us),
        response=joined(execution.said, result.response),
        trace=steps_until(execution, at, result.error),
    )


@decides(NoteWorkers)
def note(state: State, command: NoteWorkers, context: Context) -> Decision:
    """Never refused: one may be gone by now."""
    names = tuple(name for name in command.heard if name in state.workers.known)
    if names:
        yield WorkersHeard(names=names, at=context.at)
    return Accepted(value=len(names))


@evolves(WorkersHeard)
def heard(state: State, event: WorkersHeard) -> None:
    """Who was taken for lost is back."""
    known = state.workers.known
    for name in event.names:
        known[name] = structs.replace(known[name], heard_us=event.at, is_lost=False)


@decides(DismissWorker)
def dismiss(state: State, command: DismissWorker, context: Context) -> Decision:
    """What it did not finish is tried again at once."""
    if refusal := _stranger(state, command.worker, command.session):
        return refusal
    error = f"the worker {command.worker} was ended"
    yield from _lose(state, _runs_of(state, command.worker), error, context)
    yield WorkerGone(worker=state.workers.known[command.worker], is_over=True)
    return Accepted()


@decides(EndLeases)
def end_leases(state: State, command: EndLeases, context: Context) -> Decision:
    """The log's own time says what is overdue, whoever proposes it."""
    at, ended = context.at, 0
    runs = runs_by_worker(state.executions.values() if command.workers else ())
    for name in dict.fromkeys(command.workers):
        worker = state.workers.known.get(name)
        if worker is None or not worker.is_silent(at):
            continue
        is_over = at - worker.heard_us > FORGOTTEN_US
        theirs = runs[name] if is_over else forsaken(state, runs[name], at)
        ended += yield from _lose(state, theirs, f"the worker {name} was silent", context)
        if is_over or not worker.is_lost:
            yield WorkerGone(worker=structs.replace(worker, is_lost=True), is_over=is_over)
    for one in command.attempts:
        execution = state.executions.get(one.execution_id)
        if execution is None or execution.attempt != one.attempt:
            continue
        job = state.sent_by(execution)
        if reason := why_stranded(execution, job, state.workers.known.get, at):
            yield end_execution(job, execution, Status.FAILED, reason, at)
            ended += 1
            continue
        if not (error := overdue(execution, at)):
            continue
        ended += 1
        if context.level >= 4 and is_node_command(execution, state.sent_by(execution)):
            yield from lose_attempt(state, execution, context)
        else:
            if context.level >= 4:
                error = exceeded_timeout(execution, job, at) or error
            yield from time_out(state, execution, error, context)
    return Accepted(value=ended)


@evolves(WorkerGone)
def gone(state: State, event: WorkerGone) -> None:
    """One that is silent may come back."""
    if event.is_over:
        del state.workers.known[event.worker.name]
    else:
        state.workers.known[event.worker.name] = event.worker


def _runs_of(state: State, name: str) -> Collection[Execution]:
    return runs_by_worker(state.executions.values())[name]


def _lose(
    state: State, executions: Collection[Execution], error: str, context: Context
) -> Generator[Event, None, int]:
    """What a worker ran is lost, and follows the guarantee of its job."""
    for execution in executions:
        yield from lose_attempt(state, execution, context, error)
    return len(executions)
