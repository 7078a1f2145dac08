"""Provides the history as events for subscriptions, in the order of the Raft log.

Events that other tables already record are read from those tables, back to their first day. The
journal table stores the rest.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from datetime import datetime
from typing import Any, Final, NamedTuple

import orjson

from engine.core.clock import from_datetime, rfc3339
from engine.core.ids import Instant
from engine.history.readable import Readable, fetch_all, fetch_one
from engine.history.storage.sqlfiles import sql
from engine.model.events.event import (
    HOPS,
    NODE_JOINED,
    NODE_LEADS,
    RUN_RETRYING,
    RUN_STARTED,
    Event,
)
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution
from engine.state.messages import Committed
from engine.state.messages.cluster import LeadershipClaimed, NodeRegistered
from engine.state.messages.executions import AttemptBegun, RetryScheduled
from engine.state.messages.subscriptions import EventsPublished, EventsUndelivered
from engine.state.subscriptions import END

EVENTS_PER_READ: Final = 256
"""Maximum number of events read at a time. Each can be 1 MiB."""
ENTRIES_PER_READ: Final = 2_000
"""Maximum number of log entries read at a time, so that each read scans a bounded range."""


class LogPosition(NamedTuple):
    """The position of a history row: its Raft log entry and its index within that entry."""

    entry: int
    position: int


class JournalEvent(NamedTuple):
    """An event for the subscriptions of a namespace. The namespace "" means the cluster.

    If `job_id` is set, the event is about a job whose name and namespace are not filled in yet.
    `is_derived` is set if the event was built from the history. The data of others can be anything.
    """

    position: LogPosition
    at_us: Instant
    namespace: str
    event: Event
    job_id: str = ""
    is_derived: bool = False


# ---- writing ---------------------------------------------------------------------------------


def journal_rows(fact: EventsPublished) -> Iterator[tuple[Any, ...]]:
    """Yield an event journal row for each published event, without the log position."""
    for published in fact.events:
        yield published.namespace, orjson.loads(published.event)["type"], "", published.event


def undelivered_rows(fact: EventsUndelivered) -> Iterator[tuple[Any, ...]]:
    """Yield the row values for each event whose delivery was abandoned."""
    for undelivered in fact.events:
        _, namespace, name = undelivered.subscription.split("/", 2)
        event = orjson.loads(undelivered.event)
        identity = (name, namespace, event["id"], event["source"], event["type"])
        # a response may end in a partial character
        error = undelivered.error.encode("utf-8", "replace").decode()
        yield (*identity, undelivered.attempts, undelivered.status_code, error, undelivered.event)


def watched_rows(committed: Committed) -> list[tuple[Any, ...]]:
    """Return history rows for event types that are stored only while they have subscribers."""
    rows = []
    for number, fact in enumerate(committed.events):
        type_, job_id, source, data = "", "", "/cluster", {}
        if isinstance(fact, AttemptBegun | RetryScheduled):
            type_ = RUN_STARTED if isinstance(fact, AttemptBegun) else RUN_RETRYING
            job_id, data = fact.execution.job_id, _run(fact.execution)
            source = f"/jobs/{job_id}"
        elif isinstance(fact, LeadershipClaimed):
            type_, data = NODE_LEADS, {"node": fact.node, "epoch": fact.epoch}
        elif isinstance(fact, NodeRegistered):
            type_, data = NODE_JOINED, {"node": fact.node, "version": fact.version}
        if type_ in committed.watched:
            event = _event(f"{committed.index}-{number}", type_, source, committed.at, data)
            rows.append(("", type_, job_id, event))
    return rows


def _run(run: Execution) -> dict[str, Any]:
    return {
        "execution_id": run.id,
        "job_id": run.job_id,
        "trigger": run.trigger.value,
        "scheduled_time": rfc3339(run.scheduled_us),
        "attempt": run.attempt,
        "node": run.node,
    }


def _event(identity: str, type_: str, source: str, at: Instant, data: Any) -> Event:
    return {
        "specversion": "1.0",
        "id": identity,
        "source": source,
        "type": type_,
        "time": rfc3339(at),
        "data": data,
    }


# ---- reading ---------------------------------------------------------------------------------


def events_after(history: Readable, after: LogPosition) -> tuple[list[JournalEvent], LogPosition]:
    """Return the next events after a log position, and the position up to which it has read."""
    upto = min(history.watermark, after.entry + ENTRIES_PER_READ)
    if after >= (upto, END):
        return [], after
    events = [_journal_event(row) for row in _rows(history, "happened", after, upto)]
    return events, _read_position(events, upto)


def undelivered_after(
    history: Readable, namespace: str, subscription: str, after: LogPosition
) -> tuple[list[JournalEvent], LogPosition]:
    """Return the next events that a subscription did not receive, and the position reached."""
    upto = history.watermark
    if after >= (upto, END):
        return [], after
    filters = {"namespace": namespace, "subscription": subscription}
    rows = _rows(history, "given_up", after, upto, **filters)
    events = [
        JournalEvent(LogPosition(entry, position), at_us, namespace, _as_received(event))
        for entry, position, at_us, event in rows
    ]
    return events, _read_position(events, upto)


def _as_received(abandoned: str) -> Event:
    """Decode an abandoned event, without the hop that its failed delivery added."""
    event: Event = orjson.loads(abandoned)
    hops = event.pop(HOPS, 1) - 1
    return event | {HOPS: hops} if hops else event


def _rows(history: Readable, query: str, after: LogPosition, upto: int, **more: str) -> list[Any]:
    parameters = {
        "entry": after.entry,
        "position": after.position,
        "upto": upto,
        "most": EVENTS_PER_READ,
    }
    return fetch_all(history, sql(query), parameters | more)


def _read_position(events: Sequence[JournalEvent], upto: int) -> LogPosition:
    return events[-1].position if len(events) == EVENTS_PER_READ else LogPosition(upto, END)


def _journal_event(row: Sequence[Any]) -> JournalEvent:
    entry, position, at_us, namespace, type_, job_id, source, identity, subject, data, event = row
    if event is not None:
        document = orjson.loads(event)
    else:
        identity = identity or f"{entry}-{position}"
        document = _event(identity, type_, source, at_us, _with_times(orjson.loads(data)))
        document["subject"] = subject
    at = LogPosition(entry, position)
    return JournalEvent(at, at_us, namespace, document, job_id, is_derived=event is None)


def _with_times(data: dict[str, Any]) -> dict[str, Any]:
    """Convert each `NAME_us` field to an RFC 3339 timestamp called `NAME`.

    >>> _with_times({"started_at_us": 0, "n": 1})
    {'started_at': '1970-01-01T00:00:00Z', 'n': 1}
    """
    return {
        name.removesuffix("_us"): rfc3339(value) if name.endswith("_us") else value
        for name, value in data.items()
    }


class UndeliveredEvent(NamedTuple):
    """An event that could not be delivered to a subscription."""

    at_us: Instant
    event_id: str
    source: str
    type: str
    attempts: int
    status_code: int
    error: str
    event: str


def latest_undelivered(
    history: Readable, namespace: str, subscription: str, after: int, most: int
) -> list[UndeliveredEvent]:
    """Return a subscription's latest undelivered events after a log entry, newest first."""
    filters = {"namespace": namespace, "subscription": subscription}
    parameters = filters | {"after": after, "most": most}
    return [UndeliveredEvent(*row) for row in fetch_all(history, sql("undelivered"), parameters)]


def entry_before(history: Readable, at_us: Instant) -> int:
    """Return the last log entry that has rows from before a given time, or 0 if there is none."""
    row = fetch_one(history, sql("entry_before"), {"at": at_us})
    return int(row[0]) if row and row[0] is not None else 0


def with_job(entry: JournalEvent, find_job: Callable[[str], Job | None]) -> JournalEvent | None:
    """Add a job's name and namespace to its event, or return None if the job was deleted.

    The event of a run gets the date of its work, and the name that its job has now.
    """
    if not entry.job_id:
        return _with_run_details(entry, find_job) if entry.is_derived else entry
    job = find_job(entry.job_id)
    return _with_name(entry, job.name, job.namespace) if job else None


def _with_run_details(entry: JournalEvent, find_job: Callable[[str], Job | None]) -> JournalEvent:
    data = entry.event["data"]
    if "scheduled_time" not in data or (job := find_job(data.get("job_id", ""))) is None:
        return entry
    day = job.dates.date_of(from_datetime(datetime.fromisoformat(data["scheduled_time"])))
    entry = entry._replace(event=entry.event | {"data": data | {"date": str(day)}})
    # Filters follow a rename at once, while a run keeps the name with which it began.
    is_renamed = job.namespace == entry.namespace and job.name != data.get("job", job.name)
    return _with_name(entry, job.name, job.namespace) if is_renamed else entry


def named_events_after(
    history: Readable, after: LogPosition, find_job: Callable[[str], Job | None]
) -> tuple[list[JournalEvent], LogPosition]:
    """Like `events_after`, but with the names of jobs, including those that were deleted since."""
    entries, end = events_after(history, after)
    named = (with_job(entry, find_job) or _with_deleted_job(history, entry) for entry in entries)
    return [*named], end


def _with_deleted_job(history: Readable, entry: JournalEvent) -> JournalEvent:
    row = fetch_one(history, sql("last_job_name"), {"job": entry.job_id})
    return _with_name(entry, *row) if row else entry


def _with_name(entry: JournalEvent, name: str, namespace: str) -> JournalEvent:
    event = entry.event | {
        "source": f"/jobs/{namespace}/{name}",
        "subject": name,
        "data": entry.event["data"] | {"job": name, "namespace": namespace},
    }
    return entry._replace(namespace=namespace, event=event)
