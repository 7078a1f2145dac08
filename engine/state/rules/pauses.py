"""State machine rules for pausing jobs by id, tag or namespace."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from engine.model.pause import ScopeKind
from engine.state.messages import Accepted, Rejected
from engine.state.messages.pauses import JobsPaused, JobsResumed, PauseJobs, ResumeJobs
from engine.state.rules.jobs import job_not_found
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State

PAUSES_MAX: Final = 1_000
PAUSE_RETENTION_US: Final = 40 * 24 * 3600 * 1_000_000
"""How long a pause is stored after it ends.

It still applies to fire times within it that no leader was available to decide.
"""


@decides(PauseJobs)
def pause(state: State, command: PauseJobs, context: Context) -> Decision:
    """Create a pause that starts now or later. Several pauses may apply to one job."""
    scope = command.pause.scope
    if scope.kind is ScopeKind.JOB and scope.value not in state.jobs:
        return job_not_found(scope.value)
    if len(state.pauses) >= PAUSES_MAX and not _expired_ids(state):
        message = f"there are {PAUSES_MAX} pauses, which is the most"
        return Rejected(code="CONFLICT", message=message, field="scope", hint="end one")
    new_pause = replace(command.pause, changed_us=context.at if context.level >= 3 else 0)
    yield JobsPaused(pause=new_pause, forgotten=_expired_ids(state))
    return Accepted(value=command.pause.id)


@evolves(JobsPaused)
def paused(state: State, event: JobsPaused) -> None:
    """Store a new pause and remove expired ones."""
    for identity in event.forgotten:
        del state.pauses[identity]
    state.pauses[event.pause.id] = event.pause


@decides(ResumeJobs)
def resume(state: State, command: ResumeJobs, context: Context) -> Decision:
    """End a pause now, or cancel it if it has not started."""
    stored = state.pauses.get(command.id)
    if stored is None:
        message = f"there is no pause {command.id}"
        return Rejected(code="NOT_FOUND", message=message, field="id")
    if stored.until_us is None or stored.until_us > context.at:
        changed_us = context.at if context.level >= 3 else 0
        yield JobsResumed(pause=replace(stored, until_us=context.at, changed_us=changed_us))
    return Accepted(value=command.id)


@evolves(JobsResumed)
def resumed(state: State, event: JobsResumed) -> None:
    """Store a pause's end time. Fire times that fell within the pause are still skipped."""
    if event.pause.until_us is not None and event.pause.until_us <= event.pause.from_us:
        del state.pauses[event.pause.id]
    else:
        state.pauses[event.pause.id] = event.pause


def _expired_ids(state: State) -> tuple[str, ...]:
    before = state.expiry_cutoff(PAUSE_RETENTION_US)
    return tuple(
        pause.id
        for pause in state.pauses.values()
        if pause.until_us is not None and pause.until_us < before
    )
