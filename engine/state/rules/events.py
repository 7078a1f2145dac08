"""Events start runs: each once, alone or in a batch, whoever took them and however often.

What belongs in a batch is decided by the time of the log alone, and not by when the leader looks.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Generator, Iterable, Sequence
from itertools import groupby, islice
from typing import Final

from engine.core.ids import ExecutionId, Instant
from engine.model.event_batch import BATCH_BYTES_MAX, EventBatch, Intake, due_us
from engine.model.execution import Execution, Status, Trigger
from engine.model.job import Concurrency, Job
from engine.model.trace_context import traceparent_of_events
from engine.state.event_batches import (
    PLACES_MAX,
    TAKEN_MAX,
    WAITING_BYTES_MAX,
    WAITING_MAX,
    EventBatches,
)
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.events import (
    BatchLeft,
    EventsLeft,
    EventsTaken,
    HearJobs,
    JobsHeard,
    LeftEvent,
    ReadyBatch,
    StartBatches,
    TakeEvents,
    TakenEvent,
)
from engine.state.messages.executions import ExecutionAdded
from engine.state.rules.cluster import fenced
from engine.state.rules.endings import end_execution, stop
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.resumes import preparation
from engine.state.rules.sequences import follow, growing
from engine.state.rules.shares import paced
from engine.state.state import State

ITS_OWN: Final = "+"
"""Stands for the run that an event names itself: answers are kept for long, and so are short."""
_GONE: Final = "its job is gone"


@decides(TakeEvents)
def take(state: State, command: TakeEvents, context: Context) -> Decision:
    """Put each event that is new into its batch.

    The answer has the run of each event, "" for one that was taken before, or `ITS_OWN`: pairs of a
    run and how many events in a row are its.
    """
    batches = state.batches
    if command.known_upto and batches.forgotten > command.known_upto:
        message = "the history that was searched for these events is too far behind"
        return Rejected(code="CONFLICT", message=message, field="moved", hint="try again")
    if command.events and (refusal := _beyond(batches, command)):
        return refusal
    runs: list[ExecutionId] = [""] * len(command.events)
    places: defaultdict[str, list[int]] = defaultdict(list)
    for number, one in enumerate(command.events):
        places[f"{command.intakes[one.intake].trigger} {one.key}"].append(number)
    for place, numbers in places.items():
        intake = command.intakes[command.events[numbers[0]].intake]
        job = state.jobs.get(intake.job_id)
        if job is None:
            gone = tuple(LeftEvent(0, command.events[one].event, _GONE) for one in numbers)
            yield EventsLeft(trigger=intake.trigger, job=None, events=gone)
        elif intake.steps:
            events = {number: command.events[number] for number in numbers}
            yield from follow(state, intake, place, job, events, runs, context)
        else:
            yield from _gather(state, command, place, job, numbers, runs, context)
    for number, group in groupby(command.left, key=lambda one: one.intake):
        intake = command.intakes[number]
        job = state.jobs.get(intake.job_id)
        yield EventsLeft(trigger=intake.trigger, job=job, events=tuple(group))
    shown = (
        ITS_OWN if run == one.run else run for run, one in zip(runs, command.events, strict=True)
    )
    return Accepted(value=[[run, len([*group])] for run, group in groupby(shown)])


def _beyond(batches: EventBatches, command: TakeEvents) -> Rejected | None:
    """The refusal of more than may wait."""
    size = batches.size + sum(len(one.event) for one in command.events)
    alone = sum(command.intakes[one.intake].size == 1 for one in command.events)
    message = ""
    if size > WAITING_BYTES_MAX:
        message = f"events of {WAITING_BYTES_MAX >> 20} MiB wait for their runs, which is the most"
    elif len(batches.waiting) + alone > WAITING_MAX:
        message = f"{WAITING_MAX:,} runs wait to be started by events, which is the most"
    if not message:
        return None
    hint = "send them again later, or have the trigger gather them: debounce, batch"
    return Rejected(code="RATE_LIMITED", message=message, field="events", hint=hint)


def _gather(
    state: State,
    command: TakeEvents,
    place: str,
    job: Job,
    numbers: Sequence[int],
    runs: list[ExecutionId],
    context: Context,
) -> Generator[Event, None, None]:
    """Add events of one place to the batch that grows there, and to new ones once that is full."""
    intake = command.intakes[command.events[numbers[0]].intake]
    taken, marks = state.batches.taken, set[int]()
    batch = growing(state.batches, place, context.at)
    count, size = (len(batch.events), batch.size) if batch else (0, 0)
    fresh: list[TakenEvent] = []
    for number in numbers:
        one = command.events[number]
        if one.mark in taken or one.mark in marks:
            continue
        marks.add(one.mark)
        fresh.append(one)
        runs[number] = batch.id if batch else fresh[0].run
        count, size = count + 1, size + len(one.event)
        if count >= intake.size or size >= BATCH_BYTES_MAX:
            yield _taken(state, batch, fresh, intake, place, job, context, is_full=True)
            batch, fresh, count, size = None, [], 0, 0
    if fresh:
        yield _taken(state, batch, fresh, intake, place, job, context, is_full=False)


def _taken(
    state: State,
    batch: EventBatch | None,
    fresh: Sequence[TakenEvent],
    intake: Intake,
    place: str,
    job: Job,
    context: Context,
    *,
    is_full: bool,
) -> EventsTaken:
    """The fact that a batch has more events, or begins with them."""
    at, events = context.at, tuple(one.event for one in fresh)
    first_us = batch.first_us if batch else at
    from_us = batch.from_us if batch else state.batches.from_us.get(place, 0)
    from_us = max(from_us, intake.from_us)
    due = max(from_us, at if is_full else due_us(intake, first_us, at))
    grown = EventBatch(
        id=batch.id if batch else fresh[0].run,
        trigger=intake.trigger,
        place=place,
        job_id=job.id,
        events=batch.events + events if batch else events,
        size=(batch.size if batch else 0) + sum(map(len, events)),
        first_us=first_us,
        due_us=due,
        from_us=from_us,
    )
    return EventsTaken(
        batch=grown,
        job=job,
        events=tuple(fresh),
        index=context.index,
        grows=not is_full and due > at,
        next_us=due + intake.throttle_us if intake.throttle_us else 0,
    )


@evolves(EventsTaken)
def taken(state: State, event: EventsTaken) -> None:
    """The batch waits for its run, and its events are known."""
    batches, batch = state.batches, event.batch
    known = batches.waiting.get(batch.id)
    batches.size += batch.size - (known.size if known else 0)
    batches.waiting[batch.id] = batch
    if event.grows:
        batches.growing[batch.place] = batch.id
    else:
        batches.growing.pop(batch.place, None)
    if event.next_us:
        batches.from_us.pop(batch.place, None)  # the latest stands last
        batches.from_us[batch.place] = event.next_us
        _forget_places(batches, state.now)
    _remember(batches, (one.mark for one in event.events), event.index)


def _remember(batches: EventBatches, marks: Iterable[int], index: int) -> None:
    """Know events again, and leave the oldest to the history."""
    for mark in marks:
        batches.taken[mark] = index
    # All at once: each look for the oldest passes over the places of those that went before.
    for mark in tuple(islice(batches.taken, max(0, len(batches.taken) - TAKEN_MAX))):
        batches.forgotten = batches.taken.pop(mark)


def _forget_places(batches: EventBatches, at: Instant) -> None:
    """Forget when places may start again that may by now, the oldest first."""
    while batches.from_us:
        oldest = next(iter(batches.from_us))
        if batches.from_us[oldest] > at and len(batches.from_us) <= PLACES_MAX:
            return
        del batches.from_us[oldest]


@evolves(EventsLeft)
def left(state: State, event: EventsLeft) -> None:
    """Only the history keeps them; those that count once are known again."""
    _remember(state.batches, (one.mark for one in event.events if one.mark), event.index)


@decides(HearJobs)
def hear(state: State, command: HearJobs, context: Context) -> Decision:
    """Never refused: whoever looks again finds what was taken already."""
    if command.upto > state.batches.heard:
        yield JobsHeard(upto=command.upto)
    return Accepted()


@evolves(JobsHeard)
def heard(state: State, event: JobsHeard) -> None:
    """Remember it for the next leader."""
    state.batches.heard = event.upto


@decides(StartBatches)
def start(state: State, command: StartBatches, context: Context) -> Decision:
    """Add the runs of batches that are due, each once."""
    if refusal := fenced(state, command.epoch):
        return refusal
    begun = 0
    for ready in command.batches:
        batch = state.batches.waiting.get(ready.id)
        if batch is None or batch.due_us > context.at or len(batch.events) != ready.events:
            continue
        job = state.jobs.get(batch.job_id)
        if job is None or batch.trigger not in state.resources:
            yield BatchLeft(id=batch.id)
            continue
        open_ids = state.open_by_job.get(job.id, ())
        if open_ids and job.spec.concurrency is Concurrency.FORBID:
            continue
        if job.spec.concurrency is Concurrency.REPLACE:
            for old in tuple(open_ids):
                yield from stop(state, state.executions[old], f"replaced by {batch.id}", context)
        yield BatchLeft(id=batch.id)
        if batch.id not in state.executions:
            yield from _begin(state, job, batch, ready, context)
            begun += 1
    return Accepted(value=begun)


def _begin(
    state: State, job: Job, batch: EventBatch, ready: ReadyBatch, context: Context
) -> Generator[Event, None, None]:
    at = context.at
    run = Execution(
        id=batch.id,
        job_id=job.id,
        job_version=state.asked(job, ready.version).version,
        trigger=Trigger.EVENT,
        scheduled_us=batch.due_us,
        status=Status.PENDING,
        due_us=at,
        change=ready.change,
        traceparent=traceparent_of_events(batch.events) if context.level >= 4 else "",
    )
    if ready.error:
        yield ExecutionAdded(execution=run)
        yield end_execution(job, run, Status.FAILED, ready.error, at)
        return
    if ready.inputs:
        yield preparation(state, job, run.id, ready.inputs)
    yield ExecutionAdded(execution=paced(state, run, at))


@evolves(BatchLeft)
def batch_left(state: State, event: BatchLeft) -> None:
    """It makes room for others."""
    batches = state.batches
    batch = batches.waiting.pop(event.id)
    batches.size -= batch.size
    if batches.growing.get(batch.place) == batch.id:
        del batches.growing[batch.place]
