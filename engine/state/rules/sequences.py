"""State machine rules that match sequences of events for triggers.

A sequence matches if its events arrive in order within a time limit, and no event cancels it. The
latest partial match of each length is stored, so that every sequence that completes in time is
found.
"""

from __future__ import annotations

from collections.abc import Generator, Sequence
from typing import Final

from engine.core.ids import ExecutionId, Instant
from engine.model.events.event_batch import (
    EventBatch,
    Intake,
    PartialSequence,
    SequenceSenders,
    distinct_senders,
)
from engine.model.jobs.job import Job
from engine.state.event_batches import PLACES_MAX, EventBatches, surplus_keys
from engine.state.messages import Event
from engine.state.messages.events import (
    BatchLeft,
    EventsLeft,
    EventsTaken,
    LeftEvent,
    SequenceMoved,
    TakeEvents,
    TakenEvent,
)
from engine.state.rules.registry import Context, evolves
from engine.state.state import State

PARTIAL_MATCH_MARKER: Final = "-"
"""Placeholder for the run id of an event that only partly matches a sequence."""


def open_batch(batches: EventBatches, group_key: str, at: Instant) -> EventBatch | None:
    """Return the event batch for a trigger's grouping key if it is not due yet, else None."""
    batch = batches.waiting.get(batches.growing.get(group_key, ""))
    return batch if batch is not None and batch.due_us > at else None


def follow(
    state: State,
    command: TakeEvents,
    group_key: str,
    job: Job,
    numbers: Sequence[int],
    runs: list[ExecutionId],
    context: Context,
) -> Generator[Event]:
    """Match one grouping key's events against a trigger's sequence, filling in `runs`.

    `numbers` are the indexes of these events in the command and in `runs`.
    """
    intake = command.intakes[command.events[numbers[0]].intake]
    for number in numbers:
        event = command.events[number]
        if event.mark in state.batches.taken:
            continue
        runs[number] = PARTIAL_MATCH_MARKER
        waiting = open_batch(state.batches, group_key, context.at)
        if event.fits >> intake.steps:
            yield _no_run_event(intake, job, event, "it calls off what came before", context)
            if waiting is not None:
                yield BatchLeft(id=waiting.id)
            if group_key in state.batches.begun:
                yield SequenceMoved(place=group_key, until_us=0, begun=())
            continue
        if waiting is not None:
            yield _no_run_event(intake, job, event, "the sequence is complete already", context)
            continue
        begun = _partial_matches(state, intake, group_key, event, context.at)
        earlier = _earlier_senders(state.batches, group_key, context.at)
        sent_by = distinct_senders(*earlier, command.sender_of(event))
        full_match = begun[-1]
        if full_match is None:
            matched_steps = max(
                (step for step, partial in enumerate(begun, 1) if partial), default=0
            )
            yield _no_run_event(
                intake, job, event, f"{matched_steps} of {intake.steps} steps have come", context
            )
            until_us = (
                max((partial.first_us for partial in begun if partial), default=0)
                + intake.within_us
            )
            yield SequenceMoved(
                place=group_key,
                until_us=until_us if matched_steps else 0,
                begun=tuple(begun[:-1]),
                sent_by=sent_by,
            )
            continue
        runs[number] = full_match.run
        yield _batch_event(intake, group_key, job, event, full_match, sent_by, context)
        if group_key in state.batches.begun:
            yield SequenceMoved(place=group_key, until_us=0, begun=())


def _earlier_senders(batches: EventBatches, group_key: str, at: Instant) -> tuple[str, ...]:
    """Return who sent the events of a sequence's partial matches, unless these have expired."""
    senders = batches.senders.get(group_key)
    return senders.sent_by if senders and batches.begun[group_key][0] > at else ()


def _partial_matches(
    state: State, intake: Intake, group_key: str, event: TakenEvent, at: Instant
) -> list[PartialSequence | None]:
    """Return an event sequence's partial matches of each length after one more event."""
    _, stored = state.batches.begun.get(group_key, (0, ()))
    begun = [
        partial if partial is not None and partial.first_us + intake.within_us > at else None
        for partial in stored
    ]
    begun += [None] * (intake.steps - len(begun))
    for step in reversed(range(intake.steps)):  # so that one event cannot match two steps
        if event.fits >> step & 1:
            before = begun[step - 1] if step else PartialSequence(event.run, at, ())
            if before is not None:
                begun[step] = before._replace(events=(*before.events, event.event))
    return begun


def _no_run_event(
    intake: Intake, job: Job, incoming: TakenEvent, reason: str, context: Context
) -> EventsLeft:
    event = LeftEvent(0, incoming.event, reason, incoming.mark)
    return EventsLeft(trigger=intake.trigger, job=job, events=(event,), index=context.index)


def _batch_event(
    intake: Intake,
    group_key: str,
    job: Job,
    event: TakenEvent,
    full_match: PartialSequence,
    sent_by: tuple[str, ...],
    context: Context,
) -> EventsTaken:
    due_us = max(intake.from_us, context.at)
    if intake.waits:
        due_us = max(due_us, full_match.first_us + intake.within_us)
    batch = EventBatch(
        id=full_match.run,
        trigger=intake.trigger,
        place=group_key,
        job_id=job.id,
        events=full_match.events,
        size=sum(map(len, full_match.events)),
        first_us=full_match.first_us,
        due_us=due_us,
        sent_by=sent_by,
    )
    return EventsTaken(
        batch=batch, job=job, events=(event,), index=context.index, grows=intake.waits
    )


@evolves(SequenceMoved)
def moved(state: State, event: SequenceMoved) -> None:
    """Store an event sequence's partial matches, latest last, and drop expired ones."""
    batches = state.batches
    batches.remove_sequence(event.place)
    if event.until_us:
        batches.add_sequence(event.place, event.until_us, event.begun)
        if event.sent_by:
            batches.senders[event.place] = SequenceSenders(sent_by=event.sent_by)
    while batches.begun:
        oldest = next(iter(batches.begun))
        if batches.begun[oldest][0] <= state.now:
            batches.remove_sequence(oldest)
        elif len(batches.begun) > PLACES_MAX:
            for group_key in surplus_keys(batches.begun, state.rules):
                batches.remove_sequence(group_key)
        else:
            return
