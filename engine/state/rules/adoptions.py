"""State machine rules for the machines whose crontabs Chronos has adopted."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import structs

from engine.core.ids import JobId
from engine.model.adoption import Adoption
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from engine.state.machines import adoption_of
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.adoptions import (
    AdoptionChanged,
    AdoptMachine,
    EarlyExitNoted,
    NoteCrontabs,
    ReleaseMachine,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State


@decides(AdoptMachine)
def adopt(state: State, command: AdoptMachine, context: Context) -> Decision:
    """Store an adoption. Never refused."""
    yield AdoptionChanged(host=command.adoption.host, adoption=command.adoption)
    return Accepted()


@decides(ReleaseMachine)
def release(state: State, command: ReleaseMachine, context: Context) -> Decision:
    """Remove an adoption."""
    if command.host not in state.adoptions:
        return _not_adopted(command.host)
    yield AdoptionChanged(host=command.host, adoption=None)
    return Accepted()


@decides(NoteCrontabs)
def note(state: State, command: NoteCrontabs, context: Context) -> Decision:
    """Store a machine's status, unless it was released or adopted again meanwhile."""
    adoption = state.adoptions.get(command.host)
    if adoption is None or adoption.adopted_us != command.adopted_us:
        return _not_adopted(command.host)
    noted = tuple(job_id for job_id in adoption.noted if job_id in state.jobs)
    changed = structs.replace(adoption, status=command.status, noted=noted)
    yield AdoptionChanged(host=command.host, adoption=changed)
    return Accepted()


def _not_adopted(host: str) -> Rejected:
    return Rejected(code="NOT_FOUND", message=f"{host} is not adopted", field="host")


def keep_line_off(state: State, job_id: JobId, actor: str) -> Iterator[Event]:
    """Note that a user has disabled a job which was off only because its line was removed."""
    for adoption in [*state.adoptions.values()]:
        status = adoption.status
        if job_id in status.disabled and job_id in status.removed and actor != adoption.actor:
            disabled = tuple(other for other in status.disabled if other != job_id)
            changed = structs.replace(adoption, status=structs.replace(status, disabled=disabled))
            yield AdoptionChanged(host=adoption.host, adoption=changed)


def note_early_exit(state: State, run: Execution, result: AttemptResult) -> Iterator[Event]:
    """Note the first run of an adopted line that succeeded although it ended at a condition."""
    if not (result.status_code and result.outcome is AttemptOutcome.SUCCESS):
        return
    job = state.dispatched_version(run)
    adoption = adoption_of(state, job) if job.spec.is_conditional else None
    if adoption and job.id not in adoption.noted:
        yield EarlyExitNoted(host=adoption.host, job=job, execution_id=run.id)


@evolves(AdoptionChanged)
def changed(state: State, event: AdoptionChanged) -> None:
    """Store or remove the record of an adopted machine."""
    if event.adoption is None:
        released = state.adoptions.pop(event.host)
        if state.rules.remembers_released_machines:
            state.released_adoptions[event.host] = _given_back(state, released)
    else:
        state.adoptions[event.host] = event.adoption
        state.released_adoptions.pop(event.host, None)


def _given_back(state: State, adoption: Adoption) -> Adoption:
    """Note that the jobs that are still enabled will be disabled for cron, and not by a user."""
    status = adoption.status
    jobs = filter(None, map(state.jobs.get, (*status.jobs, *status.removed)))
    disabled = tuple(sorted(job.id for job in jobs if not status.is_disabled_by_user(job)))
    return structs.replace(adoption, status=structs.replace(status, disabled=disabled))


@evolves(EarlyExitNoted)
def early_exit_noted(state: State, event: EarlyExitNoted) -> None:
    """Remember that a job's early exits need no further notice."""
    adoption = state.adoptions[event.host]
    state.adoptions[event.host] = structs.replace(adoption, noted=(*adoption.noted, event.job.id))
