"""Who may wait for which jobs; whether a run that does can begin, and what becomes of it else."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from msgspec import structs

from engine.core.durations import format_duration
from engine.core.ids import Instant, JobId
from engine.model.dependencies import FIELD, circle_through, circle_words, in_order
from engine.model.execution import Execution, Status
from engine.model.job import Job, JobSpec, WhenFull
from engine.state.awaited import Answer, asked, job_named
from engine.state.messages import Rejected
from engine.state.messages.executions import (
    AttemptBegun,
    ExecutionAdded,
    ExecutionEnded,
    ExecutionQueued,
)
from engine.state.messages.jobs import NewJob
from engine.state.referrers import starters_of
from engine.state.rules.endings import end_execution
from engine.state.rules.registry import Context
from engine.state.rules.shares import paced
from engine.state.shares import room_for
from engine.state.state import State, full_name

# ---- jobs ---------------------------------------------------------------------------------------


def behind(state: State, jobs: Sequence[NewJob]) -> Sequence[NewJob] | Rejected:
    """New jobs behind those that they wait for, or why they cannot."""
    if not any(new.spec.dependencies for new in jobs):
        return jobs
    named = {full_name(new.spec.namespace, new.spec.name): new for new in jobs}
    waits = {name: new.spec.depends_on for name, new in named.items()}
    refusal = _missing(state, waits)
    order, circle = in_order(waits)
    return refusal or (_round(circle) if circle else [named[name] for name in order])


def refused(state: State, job: Job, spec: JobSpec, context: Context) -> Rejected | None:
    """Reject an edit that would break a reference to the job, or add a broken dependency."""
    name = full_name(spec.namespace, spec.name)
    if name != full_name(job.namespace, job.name) and (refusal := needed(state, job, context)):
        return refusal
    if spec.dependencies is None or spec.dependencies == job.spec.dependencies:
        return None
    if job.id in (job_named(state, one) for one in spec.depends_on):  # by its name until now
        return _round([name, name])
    waits = {name: spec.depends_on}
    if refusal := _missing(state, waits):
        return refusal
    circle = circle_through(waits, lambda one: state.jobs[job_named(state, one)].spec.depends_on)
    return _round(circle) if circle else None


def needed(
    state: State, job: Job, context: Context, deleted_with: Collection[JobId] = ()
) -> Rejected | None:
    """Reject the deletion or renaming of a job that a dependency, step or trigger refers to.

    The steps of the workflows in `deleted_with` do not count.
    """
    users = state.awaited.users.get(job.id)
    if not users:
        # Changes from other regions arrive in any order, and have to converge.
        is_checked = context.level >= 4 and not context.is_replicated
        return _started_by_others(state, job, deleted_with) if is_checked else None
    first = state.jobs[next(iter(users))]
    more = f" and {len(users) - 1:,} more" if len(users) > 1 else ""
    message = f"the job {full_name(first.namespace, first.name)}{more} waits for {job.name}"
    return Rejected(code="CONFLICT", message=message, field="name", hint="change that first")


def _started_by_others(state: State, job: Job, ignored: Collection[JobId]) -> Rejected | None:
    starter = next(starters_of(state, job, ignored), None)
    if starter is None:
        return None
    kind = "workflow" if isinstance(starter, Job) else "trigger"
    if starter.namespace == job.namespace:
        message = f"the {kind} {full_name(starter.namespace, starter.name)} starts {job.name}"
    else:  # the caller may not be allowed to read that namespace
        message = f"a {kind} in the namespace {starter.namespace} starts {job.name}"
    hint = f"change or delete that {kind} first"
    return Rejected(code="CONFLICT", message=message, field="name", hint=hint)


def _missing(state: State, waits: Mapping[str, Sequence[str]]) -> Rejected | None:
    for others in waits.values():
        for one in others:
            if one not in waits and not job_named(state, one):
                message = f"there is no job {one} to wait for"
                hint = "create that first, or both at once"
                return Rejected(code="CONFLICT", message=message, field=FIELD, hint=hint)
    return None


def _round(circle: Sequence[str]) -> Rejected:
    message, hint = circle_words(circle), "leave one out"
    return Rejected(code="CONFLICT", message=message, field=FIELD, hint=hint)


# ---- runs ---------------------------------------------------------------------------------------


def waiting(
    claim: AttemptBegun | ExecutionAdded, job: Job, answer: Answer, at: Instant
) -> ExecutionAdded:
    """The claim of a fire time whose run waits for others; it asks for all else when these end."""
    assert job.spec.dependencies is not None
    execution = structs.replace(
        claim.execution,
        status=Status.PENDING,
        due_us=at + job.spec.dependencies.timeout_us,
        started_us=0,
        attempt_started_us=0,
        epoch=0,
        node="",
        after=answer.after,
        waited=answer.words,
    )
    return ExecutionAdded(execution=execution, claimed=True, next_us=claim.next_us)


def next_wait(
    state: State, execution: Execution, context: Context
) -> Execution | ExecutionQueued | ExecutionEnded | None:
    """A run that waited for others, as it is free to begin; or what becomes of it instead.

    None where nothing changed.
    """
    job, at = state.jobs[execution.job_id], context.at
    answer = asked(state, job.spec, execution.scheduled_us)
    reason = answer.reason
    if answer.after:
        if execution.due_us > at:
            still = structs.replace(execution, after=answer.after, waited=answer.words)
            return None if still == execution else ExecutionQueued(execution=still)
        assert job.spec.dependencies is not None
        length = format_duration(job.spec.dependencies.timeout_us)
        reason = f"dependencies: not over within {length}: {answer.words}"
    elif not reason and execution.planned_us > at:
        drawn = structs.replace(execution, after=(), due_us=execution.planned_us, waited="")
        return ExecutionQueued(execution=drawn)
    elif not reason and job.spec.on_full is WhenFull.SKIP:
        lacks = room_for(state, job, at).lacks
        reason = f"no room: it would have waited for {lacks}" if lacks else ""
    if reason:
        told = structs.replace(execution, waited="")
        if answer.experiment:
            told = told.exposed(answer.experiment, fails_attempt=False)
        return end_execution(state.sent_by(told), told, Status.SKIPPED, reason, at)
    # From now on it is late.
    free = paced(state, structs.replace(execution, after=(), due_us=at, planned_us=at), at)
    return ExecutionQueued(execution=free) if free.due_us > at else free
