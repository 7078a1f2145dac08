"""Who takes a place, waits for one and gives it back; and how many runs a minute has had."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import structs

from engine.core.ids import Instant, JobId
from engine.model.execution import Execution, Status
from engine.model.job import Job, JobSpec
from engine.model.kinds.namespace import JOBS, PER_MINUTE, RUNNING
from engine.model.resource import Resource
from engine.model.workflow import workflow_id
from engine.state.messages import Accepted, Rejected
from engine.state.messages.executions import (
    AttemptBegun,
    CountTestRequest,
    ExecutionAdded,
    TestRequestCounted,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.shares import (
    MINUTE_US,
    Room,
    is_slot,
    lacking,
    lines_at,
    minute_for,
    place_words,
    places_for,
    room_for,
    takes_slot,
    with_loans,
)
from engine.state.state import State

# ---- what is decided ----------------------------------------------------------------------------


def beyond_quota(state: State, specs: Sequence[JobSpec]) -> Rejected | None:
    """The refusal of jobs that their namespaces have no room for."""
    if not state.shares.quotas:
        return None
    for namespace in dict.fromkeys(spec.namespace for spec in specs):
        most = state.shares.quotas.get(namespace, {}).get(JOBS)
        has = len(state.by_name.get(namespace, ()))
        asked = sum(spec.namespace == namespace for spec in specs)
        if most is not None and has + asked > most:
            left = max(0, most - has)
            message = f"namespace {namespace} may have {most:,} jobs and has {has:,}: {left:,} left"
            hint = "delete some, or have its max_jobs raised"
            return Rejected(code="QUOTA_EXCEEDED", message=message, field="namespace", hint=hint)
    return None


def within(room: Room, claim: AttemptBegun | ExecutionAdded) -> AttemptBegun | ExecutionAdded:
    """The claim of a fire time as there is room for it: begun with its places, or waiting."""
    execution = claim.execution
    if isinstance(claim, ExecutionAdded):  # its start was drawn: then it asks for its places
        return structs.replace(claim, execution=_paced(execution, room))
    if not room.lacks:
        return structs.replace(claim, execution=structs.replace(execution, permits=room.places))
    waiting = structs.replace(
        execution,
        status=Status.PENDING,
        due_us=execution.due_us or execution.scheduled_us,
        started_us=0,
        attempt_started_us=0,
        epoch=0,
        node="",
        lease=None,
    )
    if room.from_us:
        waiting = _paced(waiting, room)
    else:
        waiting = structs.replace(waiting, permits=room.places, waited=room.lacks)
    return ExecutionAdded(execution=waiting, claimed=True, next_us=claim.next_us)


def paced(state: State, execution: Execution, at: Instant) -> Execution:
    """A run that somebody asked for; put off where its namespace has had enough this minute."""
    if not state.shares.quotas:
        return execution
    return _paced(execution, room_for(state, state.job_of(execution), at))


def _paced(execution: Execution, room: Room) -> Execution:
    if not room.from_us:
        return execution
    due_us = max(execution.due_us, room.from_us)
    return structs.replace(execution, due_us=due_us, waited=room.lacks, wants=())


def admitted(state: State, job: Job, waiting: Execution, running: Execution) -> Execution:
    """The run as it begins, with its places; or in line for them.

    That is `waiting` itself where it is in line already.
    """
    own = places_for(state, job)
    places = with_loans(state, waiting, own)
    in_line = waiting.in_line and lines_at(places) == lines_at(waiting.permits)
    key = lacking(state, places, in_line=in_line)
    if not key:
        return structs.replace(running, permits=places)
    if in_line:
        return waiting
    if places != own and not lacking(state, own):  # the loan is in use, but another permit is free
        return structs.replace(running, permits=own)
    waited = place_words(state, key)
    if waiting.has_yielded:  # `due_us` was the end of its wait for the target
        waiting = structs.replace(waiting, due_us=min(waiting.due_us, state.now))
    return structs.replace(waiting, permits=places, waited=waited, wants=(), awaits="")


# ---- what follows from facts --------------------------------------------------------------------


def move(state: State, before: Execution | None, after: Execution | None) -> None:
    """An execution is another now: it takes places, gets in line, or gives back what it had."""
    shares = state.shares
    if before is not None and before.permits:
        places = lines_at(before.permits) if before.in_line else before.permits
        having = shares.lines if before.in_line else shares.holders
        for key in places:
            del having[key][before.id]
            if not having[key]:
                del having[key]
    if after is None or not after.permits:
        return
    if after.in_line:
        for key in lines_at(after.permits):
            shares.lines.setdefault(key, {})[after.id] = state.applied_index
    else:
        for key in after.permits:
            shares.holders.setdefault(key, {})[after.id] = None


def count_run(state: State, job_id: JobId) -> None:
    """One run more of the minute in which its namespace may begin it."""
    count_start(state, state.jobs[workflow_id(job_id)].namespace)


def count_start(state: State, namespace: str) -> None:
    """Count a run or a test request against the per-minute quota of a namespace."""
    if PER_MINUTE in state.shares.quotas.get(namespace, ()):
        at = minute_for(state, namespace, state.now)
        minute = at - at % MINUTE_US
        known, count = state.shares.minutes.get(namespace, (minute, 0))
        state.shares.minutes[namespace] = minute, count + 1 if known == minute else 1


def set_quotas(state: State, resource: Resource, *, gone: bool = False) -> None:
    """The quotas of a namespace are others, and hold for what is open there, too."""
    shares, name = state.shares, resource.name
    quotas = {} if gone else resource.body.get("quotas", {})
    if quotas:
        shares.quotas[name] = dict(quotas)
    else:
        shares.quotas.pop(name, None)
    mine = [
        one
        for one in state.executions.values()
        if state.jobs[workflow_id(one.job_id)].namespace == name
    ]
    if RUNNING in quotas:
        for one in mine:
            is_here = (
                one.is_admitted and not one.is_reported and takes_slot(state, state.job_of(one))
            )
            if is_here and resource.key not in one.permits:
                after = structs.replace(one, permits=(*one.permits, resource.key))
                move(state, one, after)
                state.executions[one.id] = after
    _spread_again(state, name, [one for one in mine if _is_paced(one)])


def release_workflow_slots(state: State) -> None:
    """Release the namespace slots that workflow runs took before the log reached level 4."""
    for run in state.flows:
        held = state.executions[run]
        if held.started_us and not takes_slot(state, state.job_of(held)):
            permits = tuple(key for key in held.permits if not is_slot(key))
            state.executions[run] = structs.replace(held, permits=permits)
            move(state, held, state.executions[run])


def _is_paced(execution: Execution) -> bool:
    """Whether an execution waits for a minute with room."""
    return execution.is_timed and bool(execution.waits_for)


def _spread_again(state: State, namespace: str, waiting: Sequence[Execution]) -> None:
    """Give those that wait for their minute others; this one counts as full, as it may be."""
    shares = state.shares
    most = shares.quotas.get(namespace, {}).get(PER_MINUTE)
    if most is None:
        shares.minutes.pop(namespace, None)
    elif waiting:
        shares.minutes[namespace] = state.now - state.now % MINUTE_US, most
    for one in waiting:
        due_us = max(one.planned_us, minute_for(state, namespace, state.now))
        state.executions[one.id] = structs.replace(one, due_us=due_us)
        count_run(state, one.job_id)


# ---- test requests -------------------------------------------------------------------------------


@decides(CountTestRequest)
def count_test_request(state: State, command: CountTestRequest, context: Context) -> Decision:
    """Accept a test request if the current minute has room. Unlike a run, it does not wait."""
    namespace = command.namespace
    if minute_for(state, namespace, context.at) > context.at:
        limit = state.shares.quotas[namespace][PER_MINUTE]
        message = (
            f"the test was not sent, because the namespace {namespace} has used up its quota "
            f"{PER_MINUTE} of {limit:,}; try again later or raise the quota"
        )
        return Rejected(code="QUOTA_EXCEEDED", message=message)
    yield TestRequestCounted(namespace=namespace)
    return Accepted()


@evolves(TestRequestCounted)
def _counted(state: State, event: TestRequestCounted) -> None:
    count_start(state, event.namespace)
