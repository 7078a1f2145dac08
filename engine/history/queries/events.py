"""Stores the events that triggers receive as history rows, and queries them."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Any, Final, NamedTuple, Protocol

import msgspec
import orjson

from engine.core.ids import ExecutionId, Instant
from engine.history.readable import Readable, fetch_all
from engine.history.storage.event_filter import EventBloomFilter
from engine.history.storage.sqlfiles import sql
from engine.model.events.event import DATA
from engine.state.messages.events import EventsLeft, EventsTaken

EVENT_MAX: Final = 8_192
"""Size above which an event's data is not stored. Its run's request has the parts it used."""


class _EventHeader(msgspec.Struct, gc=False):
    """The attributes of an event that have their own history columns. Others are ignored."""

    id: str
    source: str
    type: str


_header_decoder: Final = msgspec.json.Decoder(_EventHeader)


class TriggerEventRecord(NamedTuple):
    """An event that a trigger received. `status` is that of its run, once that has finished."""

    at_us: Instant
    event_id: str
    source: str
    type: str
    key: str
    execution_id: ExecutionId
    reason: str
    event: str
    status: str


def event_rows(fact: EventsTaken | EventsLeft) -> Iterator[tuple[Any, ...]]:
    """Yield the history row values for each event, without the log position columns."""
    trigger = fact.batch.trigger if isinstance(fact, EventsTaken) else fact.trigger
    _, namespace, name = trigger.split("/", 2)
    identity = name, namespace, fact.job.id if fact.job else "", fact.job.name if fact.job else ""
    if isinstance(fact, EventsTaken):
        for accepted in fact.events:
            yield (
                *identity,
                *_values(accepted.event, accepted.key, accepted.mark, fact.batch.id, ""),
                None,
            )
    else:
        for ignored in fact.events:
            values = _values(ignored.event, "", ignored.mark, "", ignored.reason)
            yield (*identity, *values, fact.problem.value if fact.problem else None)


def _values(text: str, key: str, mark: int, run: ExecutionId, reason: str) -> tuple[Any, ...]:
    event = _header_decoder.decode(text)
    if len(text) > EVENT_MAX:
        attributes = orjson.loads(text)
        text = orjson.dumps(
            {name: attributes[name] for name in attributes if name not in DATA}
        ).decode()
    return event.id, event.source, event.type, key, mark, run, reason, text


class EventHistory(Readable, Protocol):
    """A history with a Bloom filter of the events that triggers have accepted."""

    marks: EventBloomFilter


def runs_of_accepted_events(
    history: EventHistory, marks: Collection[int]
) -> dict[int, ExecutionId]:
    """Return the run id, by event hash, for each of these events that a trigger has accepted."""
    history.catch_up()  # the filter knows only the events that are written
    if not (marks := history.marks.possibly_present(marks)):
        return {}
    return dict(fetch_all(history, sql("taken_events"), {"marks": marks}))


def latest_events(
    history: Readable, namespace: str, trigger: str, most: int
) -> list[TriggerEventRecord]:
    """Return the latest events that a trigger accepted or ignored, newest first."""
    parameters = {"namespace": namespace, "trigger": trigger, "most": most}
    return [
        TriggerEventRecord(*row) for row in fetch_all(history, sql("latest_events"), parameters)
    ]


def event_problems(history: Readable, since_us: Instant) -> dict[tuple[str, str, str], Instant]:
    """Return when triggers last had a problem with an event, by namespace, name and problem."""
    rows = fetch_all(history, sql("event_problems"), {"since": since_us})
    return {(namespace, trigger, problem): at_us for namespace, trigger, problem, at_us in rows}


def event_log(
    history: Readable, triggers: Collection[str], most: int
) -> list[tuple[str, TriggerEventRecord]]:
    """Return the latest events of several triggers, newest first, each with its trigger.

    Triggers are named as `namespace/name`.
    """
    if not triggers:
        return []
    rows = fetch_all(history, sql("event_log"), {"triggers": [*triggers], "most": most})
    return [(trigger, TriggerEventRecord(*values)) for trigger, *values in rows]
