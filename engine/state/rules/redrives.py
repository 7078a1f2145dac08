"""State machine rules for redrives, which replay permanently failed runs at a set rate."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from engine.core.clock import SECOND_US
from engine.core.ids import Instant, redriven_execution_id
from engine.model.pause import pause_of
from engine.model.runs.context import first_context
from engine.model.runs.execution import Trigger
from engine.model.runs.outcome import Outcome
from engine.model.runs.redrive import Redrive, RedriveState
from engine.state import caps
from engine.state.messages import Accepted, Rejected
from engine.state.messages.redrives import (
    BeginRedrive,
    CancelRedrive,
    RedriveAdvanced,
    RedriveEnded,
    RedriveStarted,
    StartRedrive,
)
from engine.state.pause_index import pauses_for
from engine.state.repeats import is_occupied, recent_outcome
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.runs import add_run, new_run
from engine.state.state import State

KEPT_MAX: Final = 100
"""Maximum number of stored redrives in a namespace.

Beyond it the oldest finished ones are removed; their runs stay in the history.
"""
CATCH_UP_US: Final = 2 * SECOND_US
"""How far a redrive may fall behind its rate and still catch up."""


@decides(StartRedrive)
def start(state: State, command: StartRedrive, context: Context) -> Decision:
    """Start a redrive. Its first run may start immediately."""
    growth = {caps.redrive_namespace(command.redrive): 1}
    if refusal := caps.reject_over_limit(state, caps.REDRIVES, growth):
        return refusal
    at = context.at
    yield RedriveStarted(redrive=replace(command.redrive, started_us=at, next_us=at))
    return Accepted(value=command.redrive.id)


@evolves(RedriveStarted)
def started(state: State, event: RedriveStarted) -> None:
    """Append a new redrive, removing the oldest finished ones if the limit is reached."""
    records = (
        (key, caps.redrive_namespace(stored), stored.state is not RedriveState.RUNNING)
        for key, stored in state.redrives.items()
    )
    namespace = caps.redrive_namespace(event.redrive)
    for identity in caps.surplus_ids(state, namespace, records, KEPT_MAX):
        del state.redrives[identity]
    state.redrives[event.redrive.id] = event.redrive


@decides(BeginRedrive)
def begin(state: State, command: BeginRedrive, context: Context) -> Decision:
    """Create the replays that a redrive's rate and their jobs' concurrency allow, each once."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    redrive = state.redrives.get(command.id)
    if redrive is None or redrive.state is not RedriveState.RUNNING:
        return Accepted(value=0)
    jobs, begun = dict(redrive.runs), 0
    for run in command.runs:
        redrive = state.redrives[command.id]
        if run not in jobs or redrive.next_us > context.at:
            continue
        job = state.jobs.get(jobs.pop(run))
        earlier, outcome = redrive.contexts.get(run), None
        if job is not None and earlier is not None:
            outcome = recent_outcome(state, job.id, earlier.work, redrive.failed_us[run])
        if job is None or outcome is Outcome.SUCCEEDED:
            yield RedriveAdvanced(id=redrive.id, run=run, begun=False, next_us=redrive.next_us)
            continue
        # The leader may have proposed the run before it saw the pause.
        pauses = pauses_for(state, job.id)
        is_paused = context.rules.holds_waiting_runs and pause_of(pauses, job, context.at)
        if outcome or is_paused or is_occupied(state, job):
            continue
        identity = redriven_execution_id(redrive.id, run)
        if earlier:
            repeat = earlier.for_repeat(run, redrive.by)
        else:
            repeat = first_context(Trigger.REPLAY, job.id, identity, context.at)
        execution = new_run(
            state,
            state.stable_version(job),
            identity,
            repeat,
            stores_context=bool(earlier),
            replay_of=run,
        )
        yield RedriveAdvanced(
            id=redrive.id, run=run, begun=True, next_us=_next_start(redrive, context.at)
        )
        yield add_run(state, execution)
        begun += 1
    redrive = state.redrives[command.id]
    if not redrive.runs:
        yield _end_event(redrive, RedriveState.DONE, context.at)
    return Accepted(value=begun)


def _next_start(redrive: Redrive, at: Instant) -> Instant:
    return max(redrive.next_us, at - CATCH_UP_US) + redrive.every_us


def _end_event(redrive: Redrive, state: RedriveState, at: Instant) -> RedriveEnded:
    return RedriveEnded(redrive=replace(redrive, state=state, ended_us=at))


@evolves(RedriveAdvanced)
def advanced(state: State, event: RedriveAdvanced) -> None:
    """Remove one run from a redrive's remaining runs."""
    redrive = state.redrives[event.id]
    runs = redrive.runs
    index = next(position for position, (run, _) in enumerate(runs) if run == event.run)
    state.redrives[event.id] = replace(
        redrive,
        runs=runs[:index] + runs[index + 1 :],
        begun=redrive.begun + event.begun,
        next_us=event.next_us,
    )


@decides(CancelRedrive)
def cancel(state: State, command: CancelRedrive, context: Context) -> Decision:
    """Cancel a redrive. Runs that it has already started continue. This is idempotent."""
    redrive = state.redrives.get(command.id)
    if redrive is None:
        message = f"there is no redrive {command.id}"
        return Rejected(code="NOT_FOUND", message=message, field="id")
    if redrive.state is RedriveState.RUNNING:
        yield _end_event(redrive, RedriveState.CANCELLED, context.at)
    return Accepted(value=command.id)


@evolves(RedriveEnded)
def ended(state: State, event: RedriveEnded) -> None:
    """Store an ended redrive without its remaining runs, which are dead letters again."""
    state.redrives[event.redrive.id] = replace(event.redrive, runs=(), contexts={}, failed_us={})
