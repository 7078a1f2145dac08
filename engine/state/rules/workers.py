"""State machine rules for workers: registration, claims, reports and lease expiry."""

from __future__ import annotations

from collections.abc import Collection, Generator
from typing import Final

from msgspec import structs

from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.guard.namespace_set import NamespaceSet
from engine.model.jobs.grace_period import extra_grace_us
from engine.model.runs.attempt_trace import interrupted_trace_json
from engine.model.runs.execution import (
    EXTERNAL_EPOCH,
    AttemptOutcome,
    AttemptResult,
    Execution,
    Lease,
    Status,
)
from engine.model.runs.reason import Reason
from engine.state import caps
from engine.state.broadcast import why_stranded
from engine.state.machines import jobs_due_at_boot, on_machine
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.executions import AttemptBegun
from engine.state.messages.pings import RunReported
from engine.state.messages.workers import (
    AttemptsGiven,
    ClaimAttempts,
    DismissWorker,
    EndLeases,
    MachineBooted,
    NoteWorkers,
    RegisterWorker,
    ReportAttempts,
    WorkerGone,
    WorkerJoined,
    WorkersHeard,
)
from engine.state.node_leases import is_on_node
from engine.state.rules.adoptions import note_early_exit
from engine.state.rules.attempts import finish_attempt, lose_attempt, recordable_result
from engine.state.rules.cleanup import time_out
from engine.state.rules.endings import end_execution
from engine.state.rules.pings import RUN_OUTPUT_MAX, append_output
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.runs import begin_attempt
from engine.state.state import State
from engine.state.worker_registry import Worker
from engine.state.workers import (
    WORKER_EXPIRY_US,
    exceeded_timeout,
    lease_expiry_reason,
    matching_queues,
    next_run_for_worker,
    reassignable_runs,
    runs_by_worker,
)

STOPPED_WORKERS_MAX: Final = 10_000
"""The number of stopped workers whose names are reserved. The oldest are released first."""
OVERRUN_US: Final = 30 * SECOND_US
"""How long after a job's timeout its worker has to report that timeout."""
_MIN_REPORTED_WAIT_US: Final = SECOND_US
"""A wait for a worker that is shorter than this is not recorded on the run."""


@decides(RegisterWorker)
def register(state: State, command: RegisterWorker, context: Context) -> Decision:
    """Register a worker process under a name.

    A process can take over a name that its own API key registered; see `_reject_takeover`. It can
    borrow the name of another key's stopped worker, so no key can keep that worker from returning.
    """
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
    if context.rules.records_worker_namespaces:
        fresh = structs.replace(fresh, namespaces=command.namespaces, others=command.others)
    existing = state.workers.known.get(command.worker)
    if (
        existing
        and existing.machine
        and command.machine
        and command.machine.precedes(existing.machine)
    ):
        # The request of a process that was killed has arrived after that of its successor.
        return _reject_unknown_session(state, command.worker, command.session) or Accepted()
    stopped = _stopped_worker(state, command.worker, context.at)
    if stopped and not _may_manage(stopped, fresh.scope, context):
        if not context.rules.lends_reserved_worker_names:
            message = f"the name {fresh.name} is reserved for another key's stopped worker"
            hint = f"choose another name, or have that key send DELETE /api/v1/workers/{fresh.name}"
            return Rejected(code="CONFLICT", message=message, field="name", hint=hint)
        fresh = structs.replace(fresh, is_borrowed=True)
    takes_name_back = stopped is not None and not fresh.is_borrowed
    if existing is None or takes_name_back:
        refusal = caps.reject_over_limit(state, caps.WORKERS, {fresh.namespace: 1})
    else:
        refusal = _reject_takeover(existing, fresh, context)
    if refusal:
        return refusal
    if existing is not None and existing.session != command.session:
        yield from _lose_unheld(state, existing, command, context)
    if context.rules.knows_machines and command.machine:
        fresh = on_machine(state, fresh, command.machine, existing or stopped)
    if due := jobs_due_at_boot(state, fresh, existing or stopped):
        yield MachineBooted(at=context.at, jobs=due)
    yield WorkerJoined(worker=fresh)
    return Accepted()


def _lose_unheld(
    state: State, earlier: Worker, command: RegisterWorker, context: Context
) -> Generator[Event, None, int]:
    """Lose the attempts of a worker's earlier process that the new one has not taken over."""
    held = set(command.holds or ()) if earlier.by == context.actor else set()
    runs = [run for run in _runs_of(state, earlier.name) if (run.id, run.attempt) not in held]
    error = f"the worker {earlier.name} began anew"
    machine = command.machine
    if context.rules.hands_over_commands and machine and earlier.machine:
        has_rebooted = machine.boot_id != earlier.machine.boot_id
        if has_rebooted and machine.directory_id == earlier.machine.directory_id:
            error = f"the machine of the worker {earlier.name} was shut down or lost power"
    return (yield from _lose(state, runs, error, context))


@evolves(MachineBooted)
def machine_booted(state: State, event: MachineBooted) -> None:
    """Make the machine's `@reboot` jobs due."""
    state.next_us.update(dict.fromkeys(event.jobs, event.at))


def _reject_takeover(existing: Worker, fresh: Worker, context: Context) -> Rejected | None:
    """Return a rejection if a key may not take the name of another key's worker.

    That worker must have stopped responding. The key must also serve all of its namespaces, or
    their `every_worker` steps would leave the machine out without failing.
    """
    is_available = existing.by == fresh.by or existing.is_silent(context.at)
    if is_available and _may_manage(existing, fresh.scope, context):
        return None
    message = f"another key's worker is called {fresh.name}"
    return Rejected(code="CONFLICT", message=message, field="name", hint="choose another name")


def _may_manage(worker: Worker, scope: NamespaceSet, context: Context) -> bool:
    """Return whether the caller registered a worker, or serves all of its namespaces."""
    if not context.rules.reserves_worker_names:
        return True
    return worker.by == context.actor or not worker.scope.except_for(scope)


def _another_keys_worker(worker: Worker) -> Rejected:
    message = f"the worker {worker.name} belongs to another key"
    hint = "use its key, or one that covers all of its namespaces"
    return Rejected(code="CONFLICT", message=message, field="name", hint=hint)


def _stopped_worker(state: State, name: str, at: Instant) -> Worker | None:
    """Return the stopped worker for which a name is still reserved, if any."""
    worker = state.workers.stopped.get(name)
    return worker if worker and at - worker.heard_us <= WORKER_EXPIRY_US else None


@evolves(WorkerJoined)
def joined_in(state: State, event: WorkerJoined) -> None:
    """Store a registered worker."""
    if not event.worker.is_borrowed:
        state.workers.stopped.pop(event.worker.name, None)
    state.workers.known[event.worker.name] = event.worker


@decides(ClaimAttempts)
def claim(state: State, command: ClaimAttempts, context: Context) -> Decision:
    """Assign waiting runs to a worker. A run whose slots are taken is queued for them instead."""
    if refusal := _reject_unknown_session(state, command.worker, command.session):
        return refusal
    worker = state.workers.known[command.worker]
    scope = NamespaceSet(frozenset(command.namespaces), command.others)
    if not _may_manage(worker, scope, context):
        return _another_keys_worker(worker)
    if context.rules.records_worker_namespaces and scope != worker.scope:
        worker = structs.replace(worker, namespaces=command.namespaces, others=command.others)
        yield WorkerJoined(worker=worker)
    if command.turn <= worker.turn:  # a retry; earlier claims are no longer awaited
        return Accepted(value=list(worker.given) if command.turn == worker.turn else [])
    lines = matching_queues(state, worker.all_labels)
    assigned: list[str] = []
    while len(assigned) < command.most:
        execution = next_run_for_worker(state, worker, lines, scope, is_full=command.is_full)
        if execution is None:
            break
        event = begin_attempt(state, execution, command.restrictions, context, has_worker=True)
        assert event is not None  # the run leaves the queue in any case
        if isinstance(event, AttemptBegun):
            spec = state.job_of(execution).spec
            timeout_us = spec.timeout_us + extra_grace_us(spec)
            running = _on_worker(worker, event.execution, timeout_us, context.at)
            event = structs.replace(event, execution=running)
            assigned.append(execution.id)
        yield event
    if assigned:
        yield AttemptsGiven(
            worker=worker.name, turn=command.turn, given=tuple(assigned), at=context.at
        )
    return Accepted(value=assigned)


def _on_worker(worker: Worker, execution: Execution, timeout_us: int, at: Instant) -> Execution:
    return structs.replace(
        execution,
        epoch=EXTERNAL_EPOCH,
        node=worker.name,
        waited=execution.waited if at - execution.due_us >= _MIN_REPORTED_WAIT_US else "",
        lease=Lease(worker=worker.name, until_us=at + timeout_us + OVERRUN_US, heard_us=at),
    )


def _reject_unknown_session(state: State, name: str, session: str) -> Rejected | None:
    """Return a rejection unless the session belongs to the registered worker of that name."""
    worker = state.workers.known.get(name)
    if worker is None:
        message = f"there is no worker {name}"
        return Rejected(code="NOT_FOUND", message=message, field="name", hint="register it")
    if worker.session != session:
        message = f"another process is the worker {name} by now"
        hint = "give each worker a unique name"
        return Rejected(code="CONFLICT", message=message, field="session", hint=hint)
    return None


@evolves(AttemptsGiven)
def given(state: State, event: AttemptsGiven) -> None:
    """Remember the runs assigned to a worker until it next requests work, in case it retries."""
    worker = state.workers.known[event.worker]
    state.workers.known[event.worker] = structs.replace(
        worker, turn=event.turn, given=event.given, heard_us=event.at, is_lost=False
    )


@decides(ReportAttempts)
def report(state: State, command: ReportAttempts, context: Context) -> Decision:
    """Record attempts' results and output.

    Never refused. Reports that are late, or concern another reporter's attempts, change nothing.
    """
    late = []
    for position, result in enumerate(command.results):
        execution = _find_reported_run(
            state, command.worker, result.execution_id, result.attempt, context
        )
        if execution is None:
            late.append(position)
            continue
        reported = result if command.worker else _merge_target_result(execution, result, context.at)
        reported = recordable_result(reported, context)
        # The time may have been set back since the result was recorded.
        reported = structs.replace(reported, finished_us=min(reported.finished_us, context.at))
        if reported.outcome is AttemptOutcome.LOST and context.rules.accepts_reported_losses:
            yield from lose_attempt(state, execution, context, reported.error, reported=reported)
        else:
            if state.adoptions:
                yield from note_early_exit(state, execution, reported)
            yield from finish_attempt(state, execution, reported, context)
    for position, output in enumerate(command.said, len(command.results)):
        execution = _find_reported_run(
            state, command.worker, output.execution_id, output.attempt, context
        )
        if execution is None:
            late.append(position)
            continue
        lease = execution.lease and structs.replace(execution.lease, heard_us=context.at)
        if command.worker:  # a chunk may end in the middle of a line
            text = (execution.said + output.text)[-RUN_OUTPUT_MAX:]
        else:
            text = append_output(execution.said, output.text)
        updated = structs.replace(execution, said=text, lease=lease)
        yield RunReported(execution=updated, text=output.text)
    for execution_id, attempt in command.left_to_cron:
        if run := _find_reported_run(state, command.worker, execution_id, attempt, context):
            job, reason = state.dispatched_version(run), f"left to cron, which runs on {run.node}"
            yield end_execution(
                job, run, Status.SKIPPED, reason, context.at, code=Reason.LEFT_TO_CRON
            )
    return Accepted(value=late)


def _find_reported_run(
    state: State, worker: str, execution_id: str, attempt: int, context: Context
) -> Execution | None:
    """Return the run that a report refers to, if the reporter holds that running attempt."""
    execution = state.executions.get(execution_id)
    if (
        execution is None
        or execution.status is not Status.RUNNING
        or execution.attempt != attempt
        or (execution.lease.worker if execution.lease else "") != worker
    ):
        return None
    registered = state.workers.known.get(worker)
    return execution if not worker or (registered and registered.by == context.actor) else None


def _merge_target_result(execution: Execution, result: AttemptResult, at: Instant) -> AttemptResult:
    """Combine a result that a target reported with what is already known about the attempt."""
    return structs.replace(
        result,
        started_us=execution.attempt_started_us,
        finished_us=max(at, execution.attempt_started_us),
        response=append_output(execution.said, result.response),
        trace=interrupted_trace_json(execution, at, result.error),
    )


@decides(NoteWorkers)
def note(state: State, command: NoteWorkers, context: Context) -> Decision:
    """Record that workers are alive. Never refused; removed workers are ignored."""
    names = tuple(name for name in command.heard if name in state.workers.known)
    if names:
        yield WorkersHeard(names=names, at=context.at)
    return Accepted(value=len(names))


@evolves(WorkersHeard)
def heard(state: State, event: WorkersHeard) -> None:
    """Update workers' last-seen times, and restore any that were considered lost."""
    workers = state.workers.known
    for name in event.names:
        workers[name] = structs.replace(workers[name], heard_us=event.at, is_lost=False)


@decides(DismissWorker)
def dismiss(state: State, command: DismissWorker, context: Context) -> Decision:
    """Deregister a worker, whose attempts are retried immediately, or release its reserved name."""
    reserved = _stopped_worker(state, command.worker, context.at)
    stopped = None if command.session or command.worker in state.workers.known else reserved
    if not stopped and (refusal := _reject_unknown_session(state, command.worker, command.session)):
        return refusal
    worker = stopped or state.workers.known[command.worker]
    scope = NamespaceSet(frozenset(command.namespaces), command.others)
    if not _may_manage(worker, scope, context):
        return _another_keys_worker(worker)
    error = f"the worker {command.worker} was ended"
    yield from _lose(state, _runs_of(state, command.worker), error, context)
    is_reserved = context.rules.reserves_worker_names and not stopped
    if is_reserved:
        worker = structs.replace(worker, heard_us=context.at, is_borrowed=reserved is not None)
    yield WorkerGone(worker=worker, is_over=True, is_reserved=is_reserved)
    return Accepted()


@decides(EndLeases)
def end_leases(state: State, command: EndLeases, context: Context) -> Decision:
    """End overdue leases. The log's time decides what is overdue, not the proposer's."""
    at, ended = context.at, 0
    runs = runs_by_worker(state.executions.values() if command.workers else ())
    for name in dict.fromkeys(command.workers):
        worker = state.workers.known.get(name)
        if worker is None or not worker.is_silent(at):
            continue
        # A silent worker first loses the runs that another worker can take, and later all of them.
        is_over = at - worker.heard_us > WORKER_EXPIRY_US
        lost_runs = runs[name] if is_over else reassignable_runs(state, runs[name], at)
        ended += yield from _lose(state, lost_runs, f"the worker {name} was silent", context)
        if is_over or not worker.is_lost:
            yield WorkerGone(worker=structs.replace(worker, is_lost=True), is_over=is_over)
    for attempt in command.attempts:
        execution = state.executions.get(attempt.execution_id)
        # The attempt has ended since the leader found it overdue.
        if execution is None or execution.attempt != attempt.attempt:
            continue
        job = state.dispatched_version(execution)
        if reason := why_stranded(execution, job, state.workers.known.get, at):
            yield end_execution(job, execution, Status.FAILED, reason, at)
            ended += 1
            continue
        # The lease was renewed in the meantime.
        if not (error := lease_expiry_reason(execution, at)):
            continue
        ended += 1
        dispatched = state.dispatched_version(execution)
        if context.rules.leases_commands and is_on_node(execution, dispatched):
            # The node that ran the command is gone, so the attempt was lost and did not time out.
            yield from lose_attempt(state, execution, context)
        else:
            if context.rules.names_exceeded_timeouts:
                error = exceeded_timeout(execution, job, at) or error
            yield from time_out(state, execution, error, context)
    return Accepted(value=ended)


@evolves(WorkerGone)
def gone(state: State, event: WorkerGone) -> None:
    """Remove a worker, or mark it as lost if it is only unresponsive and may come back."""
    worker, stopped = event.worker, state.workers.stopped
    if not event.is_over:
        state.workers.known[worker.name] = worker
        return
    state.workers.known.pop(worker.name, None)
    if worker.is_borrowed:  # the name stays reserved for its earlier worker
        return
    stopped.pop(worker.name, None)
    if event.is_reserved:
        stopped[worker.name] = worker
        for name in list(stopped):
            is_current = _stopped_worker(state, name, worker.heard_us) is not None
            if is_current and len(stopped) <= STOPPED_WORKERS_MAX:
                break
            del stopped[name]


def _runs_of(state: State, name: str) -> Collection[Execution]:
    return runs_by_worker(state.executions.values())[name]


def _lose(
    state: State, executions: Collection[Execution], error: str, context: Context
) -> Generator[Event, None, int]:
    """Mark a worker's attempts as lost. Each job's delivery guarantee decides what follows."""
    for execution in executions:
        yield from lose_attempt(state, execution, context, error)
    return len(executions)
