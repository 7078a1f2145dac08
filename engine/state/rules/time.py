"""State machine rules that set the log's time back and then reschedule the jobs.

The log's time follows its latest entry. A clock that is an hour ahead for only a few seconds
therefore moves the log's time forward, and every job would then wait for an hour. To recover, the
leader sets the time back and reschedules each job to its next fire time by the correct clock. Fire
times that already ran are not run again.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import Any, Final

from msgspec import structs

from engine.core.ids import Instant
from engine.model.pause import Pause
from engine.model.runs.execution import Execution, Trigger
from engine.model.workflows.workflow import graph_of
from engine.state.entry import Entry
from engine.state.event_batches import EventBatches
from engine.state.messages import Accepted, Rejected
from engine.state.messages.time import AimJobs, JobsAimed, SetTimeBack, TimeSetBack
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.regions import restart_handoff
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State
from engine.state.waiting_runs import recheck_all_dependents

OUTDATED: Final = Rejected(
    code="CONFLICT",
    message="the cluster's time was set back meanwhile",
    field="moved",
    hint="try again",
)

_LEASE_TIME_FIELDS: Final = ("until_us", "heard_us", "ask_us")


def is_outdated(state: State, entry: Entry) -> bool:
    """Return whether a log entry was planned with a time that has since been corrected."""
    if entry.clock != state.clock:
        return entry.command.IS_TIMED
    return bool(state.unaimed) and entry.command.MOVES_JOBS


@decides(SetTimeBack)
def set_back(state: State, command: SetTimeBack, context: Context) -> Decision:
    """Set the log's time back after a clock ran ahead. Deadlines keep their remaining time."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    if state.unaimed:
        return OUTDATED
    if command.to_us >= context.at:
        return Rejected(
            code="CONFLICT",
            message="the log's time is not ahead",
            field="to_us",
        )
    yield TimeSetBack(index=context.index, from_us=context.at, to_us=command.to_us)
    return Accepted(value=context.at - command.to_us)


@evolves(TimeSetBack)
def time_set_back(state: State, event: TimeSetBack) -> None:
    """Correct the timestamps in the state that were set while the clock was wrong."""
    state.now, state.set_back, state.clock = event.to_us, event, event.index
    state.leapt_us = event.to_us
    next_us = state.next_us.get
    state.unaimed = {
        job.id: None
        for job in state.jobs.values()
        if (at := next_us(job.id)) is None or at > event.to_us
    }
    state.shares.minutes.clear()
    state.node_starts.clear()
    state.cluster_started_us = min(state.cluster_started_us, event.to_us)
    for worker in state.workers.known.values():
        heard_us = min(worker.heard_us, event.to_us)
        state.workers.known[worker.name] = structs.replace(worker, heard_us=heard_us)
    ahead_us = event.from_us - event.to_us
    for execution in state.executions.values():
        state.executions[execution.id] = _shift_execution(execution, event.to_us, ahead_us)
    if state.rules.time_correction_shifts_waits:
        _shift_steps(state, event.to_us, ahead_us)
        _shift_batches(state.batches, event.to_us, ahead_us)
    for pause in state.pauses.values():
        if pause.changed_us > event.to_us:  # it was set by the wrong time, so shift it
            state.pauses[pause.id] = _shift_pause(pause, event.to_us, ahead_us)
    for circuit in state.circuits.values():
        if circuit.since_us > event.to_us:
            state.circuits[circuit.target] = structs.replace(
                circuit,
                since_us=circuit.since_us - ahead_us,
                until_us=max(0, circuit.until_us - ahead_us),
            )
    for redrive in state.redrives.values():
        if redrive.next_us > event.to_us:
            state.redrives[redrive.id] = replace(redrive, next_us=event.to_us)
    for job in state.jobs.values():
        if job.updated_at > event.to_us:
            state.jobs[job.id] = structs.replace(
                job, created_at=min(job.created_at, event.to_us), updated_at=event.to_us
            )


def _shift_execution(execution: Execution, to_us: Instant, ahead_us: int) -> Execution:
    """Return a run with its future timestamps shifted back. Its fire time does not change."""
    names = ["due_us", "planned_us", "started_us", "attempt_started_us"]
    if execution.trigger is not Trigger.SCHEDULE and not (
        execution.context and execution.is_repeat
    ):
        names.append("scheduled_us")
    moments = {name: getattr(execution, name) for name in names}
    moved: dict[str, Any] = {name: at - ahead_us for name, at in moments.items() if at > to_us}
    if execution.context and "scheduled_us" in moved:
        moved["context"] = structs.replace(execution.context, fire_us=moved["scheduled_us"])
    if execution.lease is not None:
        times = {name: getattr(execution.lease, name) for name in _LEASE_TIME_FIELDS}
        earlier = {name: at - ahead_us for name, at in times.items() if at > to_us}
        moved["lease"] = structs.replace(execution.lease, **earlier)
    return structs.replace(execution, **moved) if moved else execution


def _shift_steps(state: State, to_us: Instant, ahead_us: int) -> None:
    """Shift the workflow waits that began at a wrong time, except those until a given time."""
    for run, flow in state.flows.items():
        for name in flow.waits:
            step = flow.steps[name]
            if step.started_us <= to_us:
                continue
            node = graph_of(state.dispatched_version(state.executions[run])).nodes[name]
            if step.due_us and not node.config.get("until"):
                flow.waits[name] -= ahead_us
            flow.steps[name] = structs.replace(
                step, started_us=step.started_us - ahead_us, due_us=flow.waits[name]
            )


def _shift_batches(batches: EventBatches, to_us: Instant, ahead_us: int) -> None:
    """Shift event batches, throttles and partial sequences, which keep their remaining time."""

    def moved(at: Instant) -> Instant:
        return at - ahead_us if at > to_us else at

    for batch in batches.waiting.values():
        times = {name: moved(getattr(batch, name)) for name in ("first_us", "due_us", "from_us")}
        batches.waiting[batch.id] = structs.replace(batch, **times)
    batches.from_us = {key: moved(at) for key, at in batches.from_us.items()}
    for key, (expires_us, matches) in batches.begun.items():
        shifted = (match and match._replace(first_us=moved(match.first_us)) for match in matches)
        batches.begun[key] = moved(expires_us), tuple(shifted)


def _shift_pause(pause: Pause, to_us: Instant, ahead_us: int) -> Pause:
    """Return a pause shifted back by a clock correction.

    Its distance from now and its length are unchanged.
    """

    def moved(at: Instant) -> Instant:
        return at - ahead_us if at > to_us else at

    return replace(
        pause,
        from_us=moved(pause.from_us),
        until_us=None if pause.until_us is None else moved(pause.until_us),
        changed_us=moved(pause.changed_us),
    )


@decides(AimJobs)
def aim(state: State, command: AimJobs, context: Context) -> Decision:
    """Reschedule a batch of jobs after a time correction.

    Nothing else is decided for these jobs until then, so the computed fire times stay valid.
    """
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    if command.left != len(state.unaimed):
        return OUTDATED
    yield JobsAimed(index=context.index, done=command.done, aims=command.aims)
    return Accepted(value=len(command.aims))


@evolves(JobsAimed)
def aimed(state: State, event: JobsAimed) -> None:
    """Store the jobs' corrected next fire times."""
    for aim in event.aims:
        restart_handoff(state, aim.job_id, aim.next_us, is_retimed=True)
        if aim.next_us is None:
            state.next_us.pop(aim.job_id, None)
        else:
            state.next_us[aim.job_id] = aim.next_us
        if aim.ran:
            state.ran[aim.job_id] = aim.ran
    for job_id in [*islice(state.unaimed, event.done)]:
        del state.unaimed[job_id]
    if not state.unaimed:
        state.clock = event.index
        recheck_all_dependents(state)
