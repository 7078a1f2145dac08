"""What the cluster does as events, for triggers that name them: `chronos.job.succeeded` and others.

They are read from the history, behind the entry up to which an earlier leader read: so a change of
leadership loses none, and what is read again starts nothing twice.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator
from typing import Final

import structlog

from app.gate.events import Events
from engine.core.clock import SECOND_US
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.history.journal import END, Happened, Place, entry_before, happened
from engine.history.readable import Readable
from engine.model.event import OWN, Event
from engine.model.job import Job
from engine.raft.store import Store
from engine.state.messages.events import HearJobs

log = structlog.get_logger(__name__)

LOOK_S: Final = 0.25
NOTE_ENTRIES: Final = 10_000
"""So often the log remembers how far they were read."""
EDIT_US: Final = 5 * SECOND_US
"""An edited trigger hears of what happened so long before it: that may not have been read yet."""
CHAIN_MAX: Final = 100
"""So many runs may start each other by their ends; it is a circle, then."""


class OwnEvents:
    """Reads them while this node leads.

    Args:
        node: this node's id, the actor of its proposals.
        history: this node's.
        events: give them to triggers.
    """

    def __init__(self, node: str, store: Store, history: Readable, events: Events):
        self._node = node
        self._store = store
        self._history = history
        self._events = events
        self._after = Place(0, END)
        self._since_us: Instant | None = None

    async def run(self) -> None:
        """Read again and again, until cancelled."""
        self._after = Place(self._store.view.heard_jobs, END)
        while True:
            await asyncio.sleep(LOOK_S)
            try:
                while await self.look():
                    pass
            except ChronosError as error:
                log.warning("own events not answered, read again", error=str(error))

    async def look(self) -> bool:
        """Give triggers the next events; whether there may be more."""
        since_us = self._listened_since()
        if since_us is None:
            return False
        if since_us != self._since_us:  # nobody looks through years for the first trigger
            start = await asyncio.to_thread(entry_before, self._history, since_us)
            self._after = max(self._after, Place(start, END))
            self._since_us = since_us
        found, reached = await asyncio.to_thread(happened, self._history, self._after)
        if reached == self._after:
            return False
        known = [*self._named(one for one in found if one.at_us >= since_us)]
        # A trigger hears of its own namespace: of the others its author may know nothing.
        for namespace in dict.fromkeys(one.namespace for one in known):
            events = [*_own(one.event for one in known if one.namespace == namespace)]
            await self._events.take(events, actor="", namespace=namespace, on_unfit=_report)
        view = self._store.view
        if reached.entry - view.heard_jobs >= NOTE_ENTRIES:
            await self._store.propose(HearJobs(upto=reached.entry - 1), actor=self._node)
        self._after = reached
        return True

    def _named(self, found: Iterable[Happened]) -> Iterator[Happened]:
        for entry in found:
            try:
                if named := with_job(entry, self._store.view.job):
                    yield named
            except Exception as error:
                _report(entry.event, error)

    def _listened_since(self) -> Instant | None:
        """Since when triggers listen to own events; None where none does."""
        since = (
            one.updated_us
            for one in self._store.view.resources("trigger")
            if any(text.startswith(OWN) for text in one.body.get("event_types", ()))
        )
        first = min(since, default=None)
        return None if first is None else first - EDIT_US


def with_job(one: Happened, find_job: Callable[[str], Job | None]) -> Happened | None:
    """The same with the name and the namespace of its job; None where that is gone."""
    if not one.job_id:
        return one
    job = find_job(one.job_id)
    if job is None:
        return None
    about = {"job": job.name, "namespace": job.namespace}
    source = f"/jobs/{job.namespace}/{job.name}"
    event = one.event | {"source": source, "subject": job.name, "data": one.event["data"] | about}
    return one._replace(namespace=job.namespace, event=event)


def _own(events: Iterable[Event]) -> Iterator[Event]:
    for one in events:
        if not one["type"].startswith(OWN):
            continue
        try:
            if one["data"].get("chain", 0) > CHAIN_MAX:
                log.error("runs start each other in a circle; it ends here", job=one["subject"])
            else:
                yield one
        except Exception as error:
            _report(one, error)


def _report(event: Event, error: Exception) -> None:
    report_item_failure("event", event["id"], error)
