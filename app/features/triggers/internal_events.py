"""Passes the cluster's own events, such as `chronos.job.succeeded`, to triggers.

Events are read from the history, starting after the entry that an earlier leader reached. A change
of leader therefore loses none, and events that are read again start nothing twice. A namespace
whose queue is full, or whose filters are slow, falls behind alone and catches up from its position.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from itertools import count
from typing import Final

import structlog

from app.features.triggers.writes import EventWrites
from app.writes.refused import Refused
from engine.core import limits
from engine.core.clock import SECOND_US
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.core.supervisor import spawn
from engine.core.waiting import wait_for_next_poll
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
OFFER_TIMEOUT_S: Final = 1.0
"""How long other namespaces wait for one to accept its events."""
CATCH_UP_POLLS: Final = 8
"""Number of polls after which events are offered again to a namespace that is behind."""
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
        self._behind: dict[str, LogPosition] = {}
        self._since_us: Instant | None = None
        self._recorded: tuple[Instant, set[str]] | None = None
        """The last edit of a trigger and the namespaces behind, when positions were recorded."""

    def restore_positions(self) -> None:
        """Continue from the positions that the previous leader recorded."""
        view = self._store.view
        self._after = LogPosition(view.job_completions_index, END)
        self._behind = {
            namespace: LogPosition(entry, END)
            for namespace, entry in view.held_completions().items()
        }

    async def run(self) -> None:
        """Pass new internal events to triggers, until cancelled."""
        self.restore_positions()
        catching_up: dict[str, asyncio.Task[None]] = {}
        try:
            for poll in count():
                await wait_for_next_poll(POLL_INTERVAL_S)
                with _retried_later():
                    while await self.forward_events():
                        pass
                catching_up = {name: task for name, task in catching_up.items() if not task.done()}
                for name in self._behind.keys() - catching_up.keys():
                    if self._behind[name] >= self._after:
                        del self._behind[name]
                    elif poll % CATCH_UP_POLLS == 0:
                        work = partial(self.catch_up, name)
                        catching_up[name] = spawn(
                            "job-events-catch-up", work, item=name, may_return=True
                        )
        finally:
            for task in catching_up.values():
                task.cancel()

    async def forward_events(self) -> bool:
        """Pass the next internal events to triggers, and return whether there may be more."""
        if not (edits := self._edits_of_listeners()):
            return False
        since_us = min(edits) - EDIT_LOOKBACK_US
        if since_us != self._since_us:  # do not scan years of history for the first trigger
            start = await asyncio.to_thread(entry_before, self._history, since_us)
            self._after = max(self._after, LogPosition(start, END))
            self._since_us = since_us
        entries, reached = await asyncio.to_thread(events_after, self._history, self._after)
        if reached == self._after:
            return False
        for namespace, events in self._by_namespace(entries, since_us).items():
            if namespace not in self._behind and not await self._offer_briefly(namespace, events):
                self._behind[namespace] = self._after
        self._after = reached
        # Otherwise the next leader would give an edited trigger old events, or skip held ones.
        current = max(edits), set(self._behind)
        unrecorded = reached.entry - self._store.view.job_completions_index
        if current != self._recorded or unrecorded >= CHECKPOINT_ENTRIES:
            await self._record_positions()
            self._recorded = current
        return True

    async def catch_up(self, namespace: str) -> None:
        """Pass to a namespace that is behind as many of its events as it has room for."""
        with _retried_later():
            while (after := self._behind[namespace]) < self._after:
                entries, reached = await asyncio.to_thread(events_after, self._history, after)
                events = self._by_namespace(entries, since_us=0).get(namespace)
                if reached == after or (events and not await self._offer(namespace, events)):
                    return
                self._behind[namespace] = reached

    async def _offer_briefly(self, namespace: str, events: list[Event]) -> bool:
        """Offer events, but give up if that takes long. Offering them again is safe."""
        try:
            return await asyncio.wait_for(self._offer(namespace, events), OFFER_TIMEOUT_S)
        except TimeoutError:
            log.warning("internal events postponed", namespace=namespace, error="slow triggers")
            return False

    async def _offer(self, namespace: str, events: list[Event]) -> bool:
        """Pass events to the triggers of their namespace, and return whether it had room.

        Other triggers do not get them, because their authors may have no access to the namespace.
        """
        try:
            await self._events.take(
                events,
                actor="",
                namespace=namespace,
                on_unfit=_report,
                lookback_us=EDIT_LOOKBACK_US,
            )
        except Refused as refusal:
            if refusal.code != "RATE_LIMITED":
                raise
            if namespace not in self._behind:
                log.warning("internal events postponed", namespace=namespace, error=str(refusal))
            return False
        return True

    async def _record_positions(self) -> None:
        """Record where the next leader continues."""
        behind = tuple((name, after.entry - 1) for name, after in self._behind.items())
        command = HearJobs(upto=self._after.entry - 1, behind=behind)
        await self._store.propose(command, actor=self._node)

    def _by_namespace(
        self, entries: Iterable[JournalEvent], since_us: Instant
    ) -> dict[str, list[Event]]:
        events = defaultdict(list)
        for entry in self._with_job_details(entry for entry in entries if entry.at_us >= since_us):
            events[entry.namespace].append(entry.event)
        return {namespace: [*_internal_events(own)] for namespace, own in events.items()}

    def _with_job_details(self, entries: Iterable[JournalEvent]) -> Iterator[JournalEvent]:
        for entry in entries:
            try:
                if named := with_job(entry, self._store.view.job):
                    yield named
            except Exception as error:
                _report(entry.event, error)

    def _edits_of_listeners(self) -> list[Instant]:
        """Return when each trigger that listens to internal events was last saved."""
        return [
            trigger.updated_us
            for trigger in self._store.view.resources("trigger")
            if any(
                text.startswith(CLUSTER_EVENT_PREFIX)
                for text in trigger.body.get("event_types", ())
            )
        ]


@contextmanager
def _retried_later() -> Iterator[None]:
    try:
        yield
    except ChronosError as error:
        log.warning("internal events not processed; retrying", error=str(error))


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
