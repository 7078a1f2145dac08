"""State machine rules for pausing jobs by id, tag or namespace."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from engine.core.ids import pause_id
from engine.model.pause import AUTOMATIC_PAUSE, Pause, Scope, ScopeKind
from engine.state import caps
from engine.state.messages import Accepted, Rejected
from engine.state.messages.pauses import JobsPaused, JobsResumed, PauseJobs, ResumeJobs
from engine.state.pause_index import add_pause, pauses_for, remove_pause
from engine.state.rules.jobs import job_not_found
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State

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
    namespace, forgotten = caps.pause_namespace(state, command.pause), _expired_ids(state)
    if (context.rules.limits_each_namespace or not forgotten) and (
        refusal := caps.reject_over_limit(state, caps.PAUSES, {namespace: 1})
    ):
        return refusal
    if context.rules.limits_each_namespace:
        forgotten = tuple(dict.fromkeys((*forgotten, *_surplus_ids(state, namespace))))
    changed_us = context.at if context.rules.dates_pause_changes else 0
    new_pause = replace(command.pause, changed_us=changed_us)
    yield JobsPaused(pause=new_pause, forgotten=forgotten)
    return Accepted(value=command.pause.id)


def pause_failed_jobs(state: State, context: Context) -> Iterator[JobsPaused]:
    """Pause the jobs that have reached their `pause_after_failures` in this log entry."""
    job_ids, state.failed_jobs = state.failed_jobs, []
    expired = _expired_ids(state)
    for job in filter(None, map(state.jobs.get, job_ids)):
        failures = state.last_runs[job.id].failures
        is_paused = any(
            stored.by == AUTOMATIC_PAUSE and stored.until_us is None
            for stored in pauses_for(state, job.id)
        )
        if is_paused or not 0 < job.spec.pause_after_failures <= failures:
            continue
        runs = f"{failures} consecutive runs" if failures > 1 else "a run"
        new_pause = Pause(
            id=pause_id(f"{job.id}@{context.index}"),
            scope=Scope(ScopeKind.JOB, job.id),
            from_us=context.at,
            until_us=None,
            note=f"{runs} failed; fix the cause, then resume the job",
            by=AUTOMATIC_PAUSE,
            changed_us=context.at,
        )
        yield JobsPaused(pause=new_pause, forgotten=expired)
        expired = ()


@evolves(JobsPaused)
def paused(state: State, event: JobsPaused) -> None:
    """Store a new pause and remove expired ones."""
    for identity in event.forgotten:
        remove_pause(state, identity)
    add_pause(state, event.pause)


@decides(ResumeJobs)
def resume(state: State, command: ResumeJobs, context: Context) -> Decision:
    """End a pause now, or cancel it if it has not started."""
    stored = state.pauses.get(command.id)
    if stored is None:
        message = f"there is no pause {command.id}"
        return Rejected(code="NOT_FOUND", message=message, field="id")
    if stored.until_us is None or stored.until_us > context.at:
        changed_us = context.at if context.rules.dates_pause_changes else 0
        yield JobsResumed(pause=replace(stored, until_us=context.at, changed_us=changed_us))
    return Accepted(value=command.id)


@evolves(JobsResumed)
def resumed(state: State, event: JobsResumed) -> None:
    """Store a pause's end time. Fire times that fell within the pause are still skipped."""
    if event.pause.until_us is not None and event.pause.until_us <= event.pause.from_us:
        remove_pause(state, event.pause.id)
    else:
        state.pauses[event.pause.id] = event.pause


def _surplus_ids(state: State, namespace: str) -> list[str]:
    """Return the ended pauses that a namespace at its limit gives up for a new one."""
    records = (
        (stored.id, caps.pause_namespace(state, stored), stored.has_ended(state.now))
        for stored in caps.manual_pauses(state)
    )
    return caps.surplus_ids(state, namespace, records, caps.PAUSES.limit.maximum)


def _expired_ids(state: State) -> tuple[str, ...]:
    before = state.expiry_cutoff(PAUSE_RETENTION_US)
    return tuple(
        pause.id
        for pause in state.pauses.values()
        if pause.until_us is not None and pause.until_us < before
    )
