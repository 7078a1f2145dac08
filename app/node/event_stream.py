"""Live event stream: the latest events of this node's Raft log, for subscribed readers.

An event's ID is its position in the log, `index-position`. It is the same on every node, so a
reader can resume on another node. All readers share one ring buffer and hold only a position in it.
A slow reader therefore costs no memory: it falls off the ring and is notified.

`on_committed` only appends, in the Raft tick thread. The hub's own thread renders events as JSON
while there are readers. Otherwise, events are rendered when the first reader requests them.
"""

from __future__ import annotations

import asyncio
import threading
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final, NamedTuple

import orjson
import structlog

from engine.core.clock import rfc3339
from engine.core.ids import JobId
from engine.core.supervisor import supervised_thread
from engine.core.waiting import wait_for_event
from engine.model.jobs.job import Document, Job
from engine.model.runs.execution import Execution
from engine.state.event_documents import EventContext
from engine.state.messages import EVENTS, Committed
from engine.state.messages.executions import AttemptEnded

log = structlog.get_logger(__name__)

RING_SIZE: Final = 2_000
ENTRIES_WAITING_MAX: Final = 4_000
_END: Final = 10**9
"""A position that sorts after all events of a log entry."""
KINDS: Final = tuple(sorted({kind for event in EVENTS.values() for kind in event.KINDS}))
"""All kinds of live event, for runs, jobs and the cluster."""

FindRunJob = Callable[[Execution], Job | None]
FindJob = Callable[[JobId], Job | None]


class EventPosition(NamedTuple):
    """The position of an event in the Raft log: the entry's index and the offset within it."""

    entry: int
    position: int

    def __str__(self) -> str:
        return f"{self.entry}-{self.position}"

    @classmethod
    def parse(cls, text: str) -> EventPosition:
        """Parse an event ID of the form `index-position`.

        Raises:
            ValueError: the text is not a valid event ID.
        """
        entry, _, position = text.partition("-")
        return cls(int(entry), int(position))


@dataclass(frozen=True, slots=True)
class LiveEvent:
    """One rendered live event. `json` is the serialized document as it is sent."""

    position: EventPosition
    document: Document
    json: bytes


class Follower:
    """Wakes one reader when there are new events. The reader tracks its own position."""

    def __init__(self, caller: str = "") -> None:
        self.caller = caller
        self._loop = asyncio.get_running_loop()
        self._woken = asyncio.Event()

    def wake(self) -> None:
        """Signal the reader that there are new events. Thread-safe."""
        try:
            self._loop.call_soon_threadsafe(self._woken.set)
        except RuntimeError:
            log.debug("event reader's loop is closed")

    async def wait(self, seconds: float) -> bool:
        """Wait up to `seconds` to be woken, and return whether that happened."""
        if not await wait_for_event(self._woken, seconds):
            return False
        self._woken.clear()
        return True


class LiveHub:
    """Buffers the latest events in a ring, and wakes the readers that follow them.

    Args:
        find_job: returns the current job for an ID, to name jobs in events that only have the ID.
        find_run_job: returns the job version of an open run.
        ring: the number of events to keep.
    """

    def __init__(
        self, find_job: FindJob, *, find_run_job: FindRunJob = lambda _: None, ring: int = RING_SIZE
    ):
        self._find_job = find_job
        self._find_run_job = find_run_job
        self._ring_max = ring
        self._ring: deque[LiveEvent] = deque(maxlen=ring)
        self._waiting: deque[tuple[int, Committed]] = deque(maxlen=ENTRIES_WAITING_MAX)
        """Log entries not yet rendered, each with the running total of events up to its end."""
        self._event_count = 0
        self._render_lock = threading.Lock()
        self._lock = threading.Lock()
        self._has_pending = threading.Event()
        self._followers: set[Follower] = set()
        self._horizon = EventPosition(0, 0)
        self._has_overflowed = False
        self._must_render = False
        self._stopped = False
        self._thread = supervised_thread("live", self._run, is_stopped=lambda: self._stopped)

    # ---- writing -----------------------------------------------------------------------------

    def start(self) -> None:
        """Start the thread that renders events."""
        self._thread.start()

    def stop(self) -> None:
        """End all event streams and stop the rendering thread."""
        self._stopped = True
        self._has_pending.set()
        self._wake_all()
        if self._thread.is_alive():
            self._thread.join(1)

    @property
    def stopped(self) -> bool:
        """Whether the live event stream has stopped, so that no more events will arrive."""
        return self._stopped

    def on_committed(self, committed: Committed) -> None:
        """Queue a committed log entry. This runs in the tick thread, so it does no other work."""
        if committed.events:
            if len(self._waiting) == ENTRIES_WAITING_MAX:
                self._has_overflowed = True  # the oldest entry is dropped without being rendered
            self._event_count += len(committed.events)
            self._waiting.append((self._event_count, committed))
            self._has_pending.set()

    def release_entries(self) -> None:
        """Render the queued log entries soon. Their events are small, but they can be large."""
        self._must_render = True
        self._has_pending.set()

    def record_restore(self, index: int) -> None:
        """Record that a snapshot replaced the entries up to `index`, whose events are unknown."""
        with self._lock:
            self._horizon = max(self._horizon, EventPosition(index, _END))

    def _run(self) -> None:
        while not self._stopped:
            self._has_pending.wait()
            self._has_pending.clear()
            if not self.followers:
                self._trim()
            if self.followers or self._must_render:
                self._must_render = False
                if self._render_pending():
                    self._wake_all()

    def _render_pending(self) -> bool:
        """Render all queued log entries as live events, and return whether there were any."""
        has_events = False
        with self._render_lock:
            while self._waiting:
                has_events |= self._render_entry(self._waiting.popleft()[1])
        return has_events

    def _trim(self) -> None:
        """Drop queued log entries that would overflow the event buffer, while it has no readers."""
        with self._render_lock:
            while self._waiting and self._event_count - self._waiting[0][0] >= self._ring_max:
                index = self._waiting.popleft()[1].index
                with self._lock:
                    self._horizon = max(self._horizon, EventPosition(index, _END))

    def _render_entry(self, committed: Committed) -> bool:
        surplus = max(0, len(committed.events) - self._ring_max)
        try:
            happenings = list(describe(committed, self._find_job, surplus, self._find_run_job))
        except Exception:
            # An event that cannot be rendered must not block the events after it.
            log.exception("live event could not be rendered", index=committed.index)
            return False
        with self._lock:
            if self._has_overflowed:
                self._has_overflowed = False
                self._horizon = max(self._horizon, EventPosition(committed.index - 1, _END))
            if surplus:
                self._horizon = max(self._horizon, EventPosition(committed.index, surplus - 1))
            for happening in happenings:
                if len(self._ring) == self._ring.maxlen:
                    self._horizon = max(self._horizon, self._ring[0].position)
                self._ring.append(happening)
        return bool(happenings)

    def _wake_all(self) -> None:
        with self._lock:
            followers = list(self._followers)
        for follower in followers:
            follower.wake()

    # ---- reading -----------------------------------------------------------------------------

    @property
    def newest(self) -> EventPosition:
        """The log position of the latest event, or of the start of the retained events if later."""
        self._render_pending()
        with self._lock:
            return max(self._ring[-1].position, self._horizon) if self._ring else self._horizon

    @property
    def horizon(self) -> EventPosition:
        """The Raft log position after which this node still has all events."""
        self._render_pending()
        with self._lock:
            return self._horizon

    def after(self, place: EventPosition) -> tuple[list[LiveEvent], bool]:
        """Return the events after a position, oldest first, and whether some were dropped.

        If some were dropped, continue from the last returned event, or from `horizon`.
        """
        self._render_pending()
        events: list[LiveEvent] = []
        with self._lock:
            for happening in reversed(self._ring):
                if happening.position <= place:
                    break
                events.append(happening)
            missed = place < self._horizon
        events.reverse()
        return events, missed

    @contextmanager
    def follower(self, caller: str = "") -> Iterator[Follower]:
        """Register a reader for wake-ups for the duration of the `with` block."""
        follower = Follower(caller)
        with self._lock:
            self._followers.add(follower)
        try:
            yield follower
        finally:
            with self._lock:
                self._followers.discard(follower)

    @property
    def followers(self) -> int:
        """The number of readers that are waiting for events."""
        with self._lock:
            return len(self._followers)

    def followers_of(self, caller: str) -> int:
        """Return how many of the event readers belong to a caller."""
        with self._lock:
            return sum(follower.caller == caller for follower in self._followers)


def describe(
    committed: Committed,
    find_job: FindJob,
    first: int = 0,
    find_run_job: FindRunJob = lambda _: None,
) -> Iterator[LiveEvent]:
    """Render the events of one log entry, starting at position `first`.

    The end of an attempt is not a separate event. Its result is included in the event that it
    caused.
    """
    timestamp = rfc3339(committed.at)
    reading = EventContext(committed.at, committed.actor, find_job, find_run_job=find_run_job)
    for position, event in enumerate(committed.events):
        if isinstance(event, AttemptEnded):
            reading = reading._replace(ended=event.result)
        if position < first or not event.KINDS:
            continue
        event_position = EventPosition(committed.index, position)
        document = {
            "id": str(event_position),
            "at": timestamp,
            **_BLANK,
            **event.to_document(reading),
        }
        yield LiveEvent(event_position, document, orjson.dumps(document, default=str))


_BLANK: Final[Document] = {
    "kind": "",
    "namespace": "",
    "job_id": "",
    "job_name": "",
    "execution_id": "",
    "status": "",
    "attempt": None,
    "node_id": "",
    "actor": "",
    "text": "",
}
