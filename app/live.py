"""Events as they happen: the newest facts of this node's log, for readers who follow them.

An event is named by its place in the log, `index-position`, which is the same on every node: a
reader that lost its node goes on at another. The ring is everyone's queue. A reader holds a place
in it and nothing else, so that a slow one costs no memory: it falls off the ring and is told so.

`take` runs in the tick thread and only appends; a thread of the hub's own puts facts into words
while somebody reads along. What nobody reads stays as it is, and is worded for the first who asks.
"""

from __future__ import annotations

import asyncio
import threading
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import orjson
import structlog

from engine.core.clock import rfc3339
from engine.core.ids import JobId
from engine.core.supervisor import supervised_thread
from engine.model.job import Job
from engine.state.messages import EVENTS, Committed
from engine.state.messages.executions import AttemptEnded
from engine.state.reading import Reading

log = structlog.get_logger(__name__)

RING: Final = 2_000
ENTRIES_WAITING_MAX: Final = 4_000
_END: Final = 10**9
"""A position behind all facts of an entry."""
KINDS: Final = tuple(sorted({kind for event in EVENTS.values() for kind in event.KINDS}))
"""What an event may be: of executions, of jobs, of the cluster."""

Document = dict[str, Any]
FindJob = Callable[[JobId], Job | None]


class Place(NamedTuple):
    """Where in the log a fact stands."""

    entry: int
    position: int

    def __str__(self) -> str:
        return f"{self.entry}-{self.position}"

    @classmethod
    def parse(cls, text: str) -> Place:
        """The place that an event's id names.

        Raises:
            ValueError: it is not such an id.
        """
        entry, _, position = text.partition("-")
        return cls(int(entry), int(position))


@dataclass(frozen=True, slots=True)
class Happening:
    """One fact in words; `json` is the document as it is sent."""

    place: Place
    document: Document
    json: bytes


class Follower:
    """One reader's wake-up call; its place in the ring is the reader's own business."""

    def __init__(self, caller: str = "") -> None:
        self.caller = caller
        self._loop = asyncio.get_running_loop()
        self._news = asyncio.Event()

    def wake(self) -> None:
        """Tell that something happened; from any thread."""
        try:
            self._loop.call_soon_threadsafe(self._news.set)
        except RuntimeError:
            log.debug("a follower's loop is closed")

    async def wait(self, seconds: float) -> bool:
        """Whether something happened within so long."""
        try:
            async with asyncio.timeout(seconds):
                await self._news.wait()
        except TimeoutError:
            return False
        self._news.clear()
        return True


class LiveHub:
    """See the module.

    Args:
        find_job: the job of an id, as it is now; names what only has an id in its fact.
        ring: how many events are kept.
    """

    def __init__(self, find_job: FindJob, *, ring: int = RING):
        self._find_job = find_job
        self._ring_max = ring
        self._ring: deque[Happening] = deque(maxlen=ring)
        self._waiting: deque[tuple[int, Committed]] = deque(maxlen=ENTRIES_WAITING_MAX)
        """Entries that nobody has asked for, each with the events up to its end."""
        self._taken = 0
        self._telling = threading.Lock()
        self._lock = threading.Lock()
        self._news = threading.Event()
        self._followers: set[Follower] = set()
        self._horizon = Place(0, 0)
        self._overflown = False
        self._stopped = False
        self._thread = supervised_thread("live", self._run, is_stopped=lambda: self._stopped)

    # ---- writing -----------------------------------------------------------------------------

    def start(self) -> None:
        """Begin to put facts into words."""
        self._thread.start()

    def stop(self) -> None:
        """End every stream and the thread."""
        self._stopped = True
        self._news.set()
        self._wake_all()
        if self._thread.is_alive():
            self._thread.join(1)

    @property
    def stopped(self) -> bool:
        """Whether no event will come any more."""
        return self._stopped

    def take(self, committed: Committed) -> None:
        """Hear one entry; in the tick thread, so nothing is done here."""
        if committed.events:
            if len(self._waiting) == ENTRIES_WAITING_MAX:
                self._overflown = True  # the oldest makes room, unsaid
            self._taken += len(committed.events)
            self._waiting.append((self._taken, committed))
            self._news.set()

    def restored(self, index: int) -> None:
        """A snapshot stands for the entries up to `index`: what came of them is not known here."""
        with self._lock:
            self._horizon = max(self._horizon, Place(index, _END))

    def _run(self) -> None:
        while not self._stopped:
            self._news.wait()
            self._news.clear()
            if self.followers:
                if self._tell_all():
                    self._wake_all()
            else:
                self._trim()

    def _tell_all(self) -> bool:
        """Put what waits into words; whether there was something."""
        told = False
        with self._telling:
            while self._waiting:
                told |= self._tell(self._waiting.popleft()[1])
        return told

    def _trim(self) -> None:
        """Nobody reads along: keep what fills the ring, unworded, for whoever comes."""
        with self._telling:
            while self._waiting and self._taken - self._waiting[0][0] >= self._ring_max:
                index = self._waiting.popleft()[1].index
                with self._lock:
                    self._horizon = max(self._horizon, Place(index, _END))

    def _tell(self, committed: Committed) -> bool:
        surplus = max(0, len(committed.events) - self._ring_max)
        try:
            happenings = list(describe(committed, self._find_job, surplus))
        except Exception:
            # A fact that cannot be put into words must not silence the ones that follow.
            log.exception("an event was left out", index=committed.index)
            return False
        with self._lock:
            if self._overflown:
                self._overflown = False
                self._horizon = max(self._horizon, Place(committed.index - 1, _END))
            if surplus:
                self._horizon = max(self._horizon, Place(committed.index, surplus - 1))
            for happening in happenings:
                if len(self._ring) == self._ring.maxlen:
                    self._horizon = max(self._horizon, self._ring[0].place)
                self._ring.append(happening)
        return bool(happenings)

    def _wake_all(self) -> None:
        with self._lock:
            followers = list(self._followers)
        for follower in followers:
            follower.wake()

    # ---- reading -----------------------------------------------------------------------------

    @property
    def newest(self) -> Place:
        """The place of the latest event, or where events are known from."""
        self._tell_all()
        with self._lock:
            return max(self._ring[-1].place, self._horizon) if self._ring else self._horizon

    @property
    def horizon(self) -> Place:
        """What is known here follows this place."""
        self._tell_all()
        with self._lock:
            return self._horizon

    def after(self, place: Place) -> tuple[list[Happening], bool]:
        """The events that follow a place, oldest first, and whether some of them are gone.

        Once told that some are gone, go on from the last of these, or from `horizon`.
        """
        self._tell_all()
        found: list[Happening] = []
        with self._lock:
            for happening in reversed(self._ring):
                if happening.place <= place:
                    break
                found.append(happening)
            missed = place < self._horizon
        found.reverse()
        return found, missed

    @contextmanager
    def follower(self, caller: str = "") -> Iterator[Follower]:
        """A wake-up call for somebody, while the block runs."""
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
        """How many readers wait for events."""
        with self._lock:
            return len(self._followers)

    def followers_of(self, caller: str) -> int:
        """How many of them are this caller's."""
        with self._lock:
            return sum(one.caller == caller for one in self._followers)


def describe(committed: Committed, find_job: FindJob, first: int = 0) -> Iterator[Happening]:
    """The facts of one entry in words, from position `first` on.

    An attempt's end is no event of its own: it stands in what came of it.
    """
    at = rfc3339(committed.at)
    reading = Reading(committed.at, committed.actor, find_job)
    for position, event in enumerate(committed.events):
        if isinstance(event, AttemptEnded):
            reading = reading._replace(ended=event.result)
        if position < first or not event.KINDS:
            continue
        place = Place(committed.index, position)
        document = {"id": str(place), "at": at, **_BLANK, **event.shown(reading)}
        yield Happening(place, document, orjson.dumps(document, default=str))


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
