"""The replicated state machine, which applies one log entry at a time to the state.

Applying an entry decides its command, updates the state with the resulting events and returns a
result. It is deterministic and never reads a clock. An invalid command never raises an exception:
it produces the same `Rejected` result on every node.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from msgspec import structs

from engine.state.deleted_jobs import KEPT_US, forget_old_jobs
from engine.state.entry import Entry
from engine.state.levels import rules_at
from engine.state.messages import Accepted, Committed, Event, Rejected, Result
from engine.state.migrations.upgrade import migrate
from engine.state.rules.audit import ensure_pseudonym
from engine.state.rules.pauses import pause_failed_jobs
from engine.state.rules.registry import DECIDES, EVOLVES, Context
from engine.state.rules.replicas import with_notes
from engine.state.rules.slots import release_workflow_slots
from engine.state.rules.time import OUTDATED, is_outdated
from engine.state.state import REQUEST_AGE_US_MAX, REQUESTS_MAX, RememberedResult, State

LEAP_US = 24 * 3600 * 1_000_000
"""A gap between log entries longer than this means an idle cluster or a wrong clock."""
IDEMPOTENCY_KEY_REUSED: Final = Rejected(
    code="IDEMPOTENCY_MISMATCH",
    message="the key stands for an earlier request that said something else; nothing was done",
    field="Idempotency-Key",
    hint="check the result of the earlier request, and send this request with a new key",
)


def apply(state: State, index: int, entry: Entry) -> Committed:
    """Apply one Raft log entry to the state.

    Args:
        state: modified in place.
        index: the entry's log index, which is larger than any applied before.
        entry: the proposal. Its time is used unless the state's time is already later, or was set
            back after the proposer read it.

    Returns:
        The resulting events, in order, and the command's result. A request id that was seen before
        gets its original result and no events.
    """
    rules = rules_at(entry.level)
    if entry.clock == state.clock and entry.at > state.now:
        if entry.at - state.now > LEAP_US and rules.notes_clock_leaps:
            state.leapt_us = entry.at
        state.now = entry.at
    state.applied_index = index
    level = entry.level if rules.stores_level_in_state else 0
    if level != state.level:
        migrate(state, rules, entry.replaced_level)
        state.level = level
        release_workflow_slots(state)
    if state.deleted_jobs:
        forget_old_jobs(state.deleted_jobs, state.expiry_cutoff(KEPT_US))
    person = ensure_pseudonym(state, entry.actor, index) if entry.origin.salt else ""
    remembered = state.requests.get(entry.request_id) if entry.request_id else None
    if remembered is not None:
        is_other = entry.sent and remembered.sent and entry.sent != remembered.sent
        first_result = IDEMPOTENCY_KEY_REUSED if is_other else remembered.result
        repeat = _committed(index, state, entry, (), first_result, person)
        return replace(repeat, repeated=True)
    is_replicated = entry.origin.notes is not None
    context = Context(index, state.now, entry.actor, entry.request_id, rules, is_replicated)
    events: list[Event] = []
    result: Result = OUTDATED
    if not is_outdated(state, entry):
        result = _decide(state, entry, context, events)
    if state.failed_jobs:  # checked here, because many commands can end a run
        for event in pause_failed_jobs(state, context):
            EVOLVES[type(event)](state, event)
            events.append(event)
    if entry.request_id:
        _remember(state, entry, result)
    committed = _committed(index, state, entry, tuple(events), result, person)
    watched = state.subscriptions.watched
    return replace(committed, watched=watched) if watched else committed


def _decide(state: State, entry: Entry, context: Context, events: list[Event]) -> Result:
    decision = DECIDES[type(entry.command)](state, entry.command, context)
    if entry.origin.notes is not None:
        decision = with_notes(state, entry.origin.notes, decision)
    try:
        while True:
            event = next(decision)
            EVOLVES[type(event)](state, event)
            events.append(event)
    except StopIteration as end:
        result: Result = end.value
        assert isinstance(result, Accepted) or not events, "a refused command changed something"
        return result
    except Exception as error:
        # This is a bug, but every node hits it at the same point, so their states stay identical.
        return Rejected(code="STORE_ERROR", message=f"{type(error).__name__}: {error}")


def _remember(state: State, entry: Entry, result: Result) -> None:
    requests = state.requests
    requests[entry.request_id] = RememberedResult(
        state.now,
        result if isinstance(result, Accepted) else None,
        result if isinstance(result, Rejected) else None,
        entry.sent,
    )
    before = state.expiry_cutoff(REQUEST_AGE_US_MAX)
    oldest = next(iter(requests))
    while len(requests) > REQUESTS_MAX or requests[oldest].at < before:
        del requests[oldest]
        oldest = next(iter(requests))


def _committed(
    index: int, state: State, entry: Entry, events: tuple[Event, ...], result: Result, person: str
) -> Committed:
    return Committed(
        index=index,
        at=state.now,
        actor=entry.actor,
        kind=entry.kind,
        target=entry.command.audit_subject,
        events=events,
        result=result,
        origin=structs.replace(entry.origin, notes=None) if entry.origin.notes else entry.origin,
        person=person,
        records_work=state.records_work,
        hides_passwords=rules_at(entry.level).hides_passwords_in_audit,
    )
