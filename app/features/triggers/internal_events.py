"""Passes the cluster's own events, such as `chronos.job.succeeded`, to triggers.

Events are read from the history, starting after the entry that an earlier leader reached. A change
of leader therefore loses none, and events that are read again start nothing twice.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator
from typing import Final

import structlog

from app.features.triggers.writes import EventWrites
from engine.core import limits
from engine.core.clock import SECOND_US
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.history.queries.journal import (
    JournalEvent,
    LogPosition,
    entry_before,
    events_after,
    with_job,
)
from engine.history.readable import Readable
from engine.model.events.event import CLUSTER_EVENT_PREFIX, Event
from engine.raft.store import Store
from engine.state.messages.events import HearJobs
from engine.state.subscriptions import END

log = structlog.get_logger(__name__)

POLL_INTERVAL_S: Final = 0.25
CHECKPOINT_ENTRIES: Final = 10_000
"""Number of log entries after which the read position is recorded in the Raft log."""
EDIT_LOOKBACK_US: Final = 5 * SECOND_US
"""An edited trigger also gets events from this long before the edit, as they may be unread."""


class InternalEventReader:
    """Reads the cluster's own events for triggers while this node is the leader.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        history: this node's history.
        events: passes events to triggers.
    """

    def __init__(self, node: str, store: Store, history: Readable, events: EventWrites):
        self._node = node
        self._store = store
        self._history = history
        self._events = events
        self._after = LogPosition(0, END)
        self._since_us: Instant | None = None

    async def run(self) -> None:
        """Pass new internal events to triggers, until cancelled."""
        self._after = LogPosition(self._store.view.job_completions_index, END)
        while True:
            await asyncio.sleep(POLL_INTERVAL_S)
            try:
                while await self.forward_events():
                    pass
            except ChronosError as error:
                log.warning("internal events not processed; retrying", error=str(error))

    async def forward_events(self) -> bool:
        """Pass the next internal events to triggers, and return whether there may be more."""
        since_us = self._listened_since()
        if since_us is None:
            return False
        if since_us != self._since_us:  # do not scan years of history for the first trigger
            start = await asyncio.to_thread(entry_before, self._history, since_us)
            self._after = max(self._after, LogPosition(start, END))
            self._since_us = since_us
        entries, reached = await asyncio.to_thread(events_after, self._history, self._after)
        if reached == self._after:
            return False
        named_entries = [
            *self._with_job_details(entry for entry in entries if entry.at_us >= since_us)
        ]
        # A trigger only gets events of its own namespace: its author may have no access to others.
        for namespace in dict.fromkeys(entry.namespace for entry in named_entries):
            events = [
                *_internal_events(
                    entry.event for entry in named_entries if entry.namespace == namespace
                )
            ]
            await self._events.take(events, actor="", namespace=namespace, on_unfit=_report)
        view = self._store.view
        if reached.entry - view.job_completions_index >= CHECKPOINT_ENTRIES:
            await self._store.propose(HearJobs(upto=reached.entry - 1), actor=self._node)
        self._after = reached
        return True

    def _with_job_details(self, entries: Iterable[JournalEvent]) -> Iterator[JournalEvent]:
        for entry in entries:
            try:
                if named := with_job(entry, self._store.view.job):
                    yield named
            except Exception as error:
                _report(entry.event, error)

    def _listened_since(self) -> Instant | None:
        """Return since when triggers have listened to internal events, or None if none does."""
        since = (
            trigger.updated_us
            for trigger in self._store.view.resources("trigger")
            if any(
                text.startswith(CLUSTER_EVENT_PREFIX)
                for text in trigger.body.get("event_types", ())
            )
        )
        first = min(since, default=None)
        return None if first is None else first - EDIT_LOOKBACK_US


def _internal_events(events: Iterable[Event]) -> Iterator[Event]:
    for event in events:
        if not event["type"].startswith(CLUSTER_EVENT_PREFIX):
            continue
        try:
            if event["data"].get("chain", 0) > limits.JOB_CHAIN.maximum:
                log.error("trigger loop detected; chain stopped", job=event["subject"])
            else:
                yield event
        except Exception as error:
            _report(event, error)


def _report(event: Event, error: Exception) -> None:
    report_item_failure("event", event["id"], error)
