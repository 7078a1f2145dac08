"""State machine rules that turn incoming events into runs, singly or in batches.

Each event starts at most one run, no matter which node receives it or how often. Batches are formed
by the log's time alone, regardless of when the leader checks them.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Generator, Iterable, Sequence
from itertools import groupby, islice, repeat
from typing import Final

from engine.core.ids import ExecutionId, Instant
from engine.model.events.event_batch import (
    BATCH_BYTES_MAX,
    EventBatch,
    Intake,
    batch_due_us,
    distinct_senders,
)
from engine.model.jobs.job import Concurrency, Job
from engine.model.runs.context import first_context
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.trace_context import traceparent_of_events
from engine.state import caps
from engine.state.event_batches import (
    PLACES_MAX,
    TAKEN_MAX,
    EventBatches,
    namespace_of,
    surplus_keys,
)
from engine.state.levels import Rules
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
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.endings import end_execution
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.resumes import flow_prepared_event
from engine.state.rules.runs import add_run, new_run, replace_runs
from engine.state.rules.sequences import follow, open_batch
from engine.state.state import State

OWN_RUN_MARKER: Final = "+"
"""Placeholder in a result for the run id that the event itself proposed.

Results are stored for a long time, so they need to be short.
"""
_JOB_DELETED_REASON: Final = "its job is gone"


@decides(TakeEvents)
def take(state: State, command: TakeEvents, context: Context) -> Decision:
    """Add each new incoming event to its batch.

    The result gives each event's run id, "" for a duplicate, or `OWN_RUN_MARKER`. It is run-length
    encoded as pairs of that value and the number of consecutive events that have it.
    """
    batches = state.batches
    if command.known_upto and batches.forgotten > command.known_upto:
        message = "the history that was searched for these events is too far behind"
        return Rejected(code="CONFLICT", message=message, field="moved", hint="try again")
    if command.events and (refusal := _reject_over_limit(state, command)):
        return refusal
    runs: list[ExecutionId] = [""] * len(command.events)
    numbers_by_key: defaultdict[str, list[int]] = defaultdict(list)
    for number, event in enumerate(command.events):
        numbers_by_key[f"{command.intakes[event.intake].trigger} {event.key}"].append(number)
    for group_key, numbers in numbers_by_key.items():
        intake = command.intakes[command.events[numbers[0]].intake]
        job = state.jobs.get(intake.job_id)
        if job is None:
            dropped = tuple(
                LeftEvent(0, command.events[position].event, _JOB_DELETED_REASON)
                for position in numbers
            )
            yield EventsLeft(trigger=intake.trigger, job=None, events=dropped)
        elif intake.steps:
            yield from follow(state, command, group_key, job, numbers, runs, context)
        else:
            yield from _add_to_batches(state, command, group_key, job, numbers, runs, context)
    ignored = zip(command.left, command.problems or repeat(None), strict=False)
    for (number, problem), group in groupby(ignored, key=lambda pair: (pair[0].intake, pair[1])):
        intake, events = command.intakes[number], tuple(event for event, _ in group)
        job = state.jobs.get(intake.job_id)
        yield EventsLeft(trigger=intake.trigger, job=job, events=events, problem=problem)
    run_ids = (
        OWN_RUN_MARKER if run == event.run else run
        for run, event in zip(runs, command.events, strict=True)
    )
    return Accepted(value=[[run, len([*group])] for run, group in groupby(run_ids)])


def _reject_over_limit(state: State, command: TakeEvents) -> Rejected | None:
    """Return a rejection if too many events would wait in the namespace of one of the triggers."""
    namespaces = [namespace_of(intake.trigger) for intake in command.intakes]
    sizes, runs = Counter[str](), Counter[str]()
    for event in command.events:
        sizes[namespaces[event.intake]] += len(event.event)
        runs[namespaces[event.intake]] += command.intakes[event.intake].size == 1
    refusal = caps.reject_over_limit(state, caps.WAITING_EVENT_BYTES, sizes)
    return refusal or caps.reject_over_limit(state, caps.WAITING_EVENT_RUNS, runs)


def _add_to_batches(
    state: State,
    command: TakeEvents,
    group_key: str,
    job: Job,
    numbers: Sequence[int],
    runs: list[ExecutionId],
    context: Context,
) -> Generator[Event]:
    """Add events with one grouping key to its open batch, and to new ones once that is full."""
    intake = command.intakes[command.events[numbers[0]].intake]
    seen_marks, marks = state.batches.taken, set[int]()
    batch = open_batch(state.batches, group_key, context.at)
    count, size = (len(batch.events), batch.size) if batch else (0, 0)
    fresh: list[TakenEvent] = []
    for number in numbers:
        event = command.events[number]
        if event.mark in seen_marks or event.mark in marks:
            continue
        marks.add(event.mark)
        fresh.append(event)
        runs[number] = batch.id if batch else fresh[0].run
        count, size = count + 1, size + len(event.event)
        if count >= intake.size or size >= BATCH_BYTES_MAX:
            yield _batch_event(
                state, command, batch, fresh, intake, group_key, job, context, is_full=True
            )
            batch, fresh, count, size = None, [], 0, 0
    if fresh:
        yield _batch_event(
            state, command, batch, fresh, intake, group_key, job, context, is_full=False
        )


def _batch_event(
    state: State,
    command: TakeEvents,
    batch: EventBatch | None,
    fresh: Sequence[TakenEvent],
    intake: Intake,
    group_key: str,
    job: Job,
    context: Context,
    *,
    is_full: bool,
) -> EventsTaken:
    """Return the event that adds incoming events to a batch, or starts a batch with them."""
    at, events = context.at, tuple(event.event for event in fresh)
    first_us = batch.first_us if batch else at
    from_us = batch.from_us if batch else state.batches.from_us.get(group_key, 0)
    from_us = max(from_us, intake.from_us)
    due = max(from_us, at if is_full else batch_due_us(intake, first_us, at))
    grown = EventBatch(
        id=batch.id if batch else fresh[0].run,
        trigger=intake.trigger,
        place=group_key,
        job_id=job.id,
        events=batch.events + events if batch else events,
        size=(batch.size if batch else 0) + sum(map(len, events)),
        first_us=first_us,
        due_us=due,
        from_us=from_us,
        sent_by=distinct_senders(*(batch.sent_by if batch else ()), *map(command.sender_of, fresh)),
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
    """Store a batch that waits for its run, and remember its events for deduplication."""
    batches, batch = state.batches, event.batch
    batches.add_batch(batch)
    if event.grows:
        batches.growing[batch.place] = batch.id
    else:
        batches.growing.pop(batch.place, None)
    if event.next_us:
        batches.from_us.pop(batch.place, None)  # reinsert it, so that the latest is last
        batches.from_us[batch.place] = event.next_us
        _prune_throttles(batches, state.now, state.rules)
    _remember(batches, (incoming.mark for incoming in event.events), event.index)


def _remember(batches: EventBatches, marks: Iterable[int], index: int) -> None:
    """Remember event fingerprints for deduplication, leaving the oldest to the history."""
    for mark in marks:
        batches.taken[mark] = index
    # Remove them in one pass: each search for a dict's first key scans the slots of deleted keys.
    for mark in tuple(islice(batches.taken, max(0, len(batches.taken) - TAKEN_MAX))):
        batches.forgotten = batches.taken.pop(mark)


def _prune_throttles(batches: EventBatches, at: Instant, rules: Rules) -> None:
    """Drop triggers' throttle deadlines that have passed or are too many, oldest first."""
    while batches.from_us:
        oldest = next(iter(batches.from_us))
        if batches.from_us[oldest] <= at:
            del batches.from_us[oldest]
        elif len(batches.from_us) > PLACES_MAX:
            for group_key in surplus_keys(batches.from_us, rules):
                del batches.from_us[group_key]
        else:
            return


@evolves(EventsLeft)
def left(state: State, event: EventsLeft) -> None:
    """Remember the fingerprints of events that started no run. Only the history stores them."""
    _remember(
        state.batches, (incoming.mark for incoming in event.events if incoming.mark), event.index
    )


@decides(HearJobs)
def hear(state: State, command: HearJobs, context: Context) -> Decision:
    """Advance the log index up to which job completions have been passed to triggers.

    Never refused, because completions that are read again are recognized as duplicates.
    """
    is_new = context.rules.limits_each_namespace and dict(command.behind) != state.batches.behind
    if command.upto > state.batches.heard or (is_new and command.upto == state.batches.heard):
        yield JobsHeard(upto=command.upto, behind=command.behind)
    return Accepted()


@evolves(JobsHeard)
def heard(state: State, event: JobsHeard) -> None:
    """Store how far job completions have been passed to triggers, for the next leader."""
    state.batches.heard, state.batches.behind = event.upto, dict(event.behind)


@decides(StartBatches)
def start(state: State, command: StartBatches, context: Context) -> Decision:
    """Create the run of each event batch that is due, exactly once."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    begun = 0
    for ready in command.batches:
        batch = state.batches.waiting.get(ready.id)
        # The batch may have started, or gained events, since the leader prepared its inputs.
        if batch is None or batch.due_us > context.at or len(batch.events) != ready.events:
            continue
        job = state.jobs.get(batch.job_id)
        if job is None or batch.trigger not in state.resources:
            # The job or the trigger was deleted while the batch waited.
            yield BatchLeft(id=batch.id)
            continue
        open_ids = state.open_by_job.get(job.id, ())
        # The batch keeps collecting events until the job's open run has ended.
        if open_ids and job.spec.concurrency is Concurrency.FORBID:
            continue
        run = _batch_run(state, job, batch, ready)
        yield from replace_runs(state, job, run, context)
        yield BatchLeft(id=batch.id)
        if batch.id in state.executions:
            continue
        begun += 1
        if ready.error:
            # The inputs could not be computed. A failed run shows that, and can be repaired.
            yield ExecutionAdded(execution=run)
            yield end_execution(job, run, Status.FAILED, ready.error, context.at)
            continue
        if ready.inputs:
            yield flow_prepared_event(state, job, run.id, ready.inputs)
        yield add_run(state, run)
    return Accepted(value=begun)


def _batch_run(state: State, job: Job, batch: EventBatch, ready: ReadyBatch) -> Execution:
    is_traced = state.rules.propagates_trace_context
    return new_run(
        state,
        state.requested_version(job, ready.version),
        batch.id,
        first_context(
            Trigger.EVENT,
            job.id,
            batch.id,
            batch.due_us,
            events=batch.events,
            sent_by=batch.sent_by,
            initiator=batch.sent_by[0] if batch.sent_by else "",
        ),
        change=ready.change,
        traceparent=traceparent_of_events(batch.events) if is_traced else "",
    )


@evolves(BatchLeft)
def batch_left(state: State, event: BatchLeft) -> None:
    """Remove an event batch from the waiting batches, which frees capacity for others."""
    state.batches.remove_batch(event.id)
