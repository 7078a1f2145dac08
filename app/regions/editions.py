"""The documents of this region with the edits that they consist of, as other regions know them."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Final, NamedTuple

from app.regions.sharing import SETTINGS, Sharing, body_of, tags_of
from engine.core.clock import Clock
from engine.core.ids import Instant
from engine.federation.merging import Document, Edition, Stamp, edited
from engine.model.job import Job
from engine.model.resource import Resource
from engine.state.messages import Committed, Event
from engine.state.messages.calendars import CalendarDeleted, CalendarSaved
from engine.state.messages.jobs import JobCreated, JobDeleted, JobSwitched, JobUpdated
from engine.state.messages.resources import ResourceDeleted, ResourceSaved
from engine.state.replicas import CALENDAR, JOB, Replica, Thing, mark_of, version_in
from engine.state.view import View

FindBefore = Callable[[Thing, Replica], Document | None]
"""Gives the document of a thing as it was when it was noted, if that is known."""


class Present(NamedTuple):
    """A thing as it is here: its mark, and its edition; None where there never was one."""

    thing: Thing | None
    mark: int
    edition: Edition | None
    is_noted: bool = True


class Editions:
    """See the module.

    Args:
        view: where things are known, and what is noted of them.
        clock: dates what was edited.
        find_before: see there.
    """

    def __init__(self, view: View, clock: Clock, find_before: FindBefore):
        self._view = view
        self._known = view.replicated
        self._clock = clock
        self._find_before = find_before
        self.ahead_us = 0
        """How far this region is ahead of the clock by which all date their edits."""

    @property
    def now_us(self) -> Instant:
        """The time by which edits are dated."""
        return self._clock.now_us() - self.ahead_us

    def job(self, identity: str) -> Job | None:
        """A job by its id."""
        return self._view.job(identity)

    def present(self, key: str, sharing: Sharing) -> Present:
        """What is here now; an edit that nobody noted yet is in it.

        Raises:
            HoldsSecret: it stays here.
        """
        thing, replica = self._known.thing(key), self._known.replica(key)
        mark = mark_of(thing)
        if thing is None and (replica is None or not replica.mark):
            return Present(None, 0, Edition(replica, None) if replica else None)
        body = body_of(thing) if thing is not None else None
        if replica is not None and replica.mark == mark:
            return Present(thing, mark, Edition(replica, body))
        rule = sharing.rule(key, tags_of(thing)) or SETTINGS
        before = None
        if replica is not None:
            old = None
            if rule.conflicts == "merge" and thing is not None and replica.mark:
                old = self._find_before(thing, replica)
            before = Edition(replica, old)
        edition = edited(
            before,
            body,
            self._at(thing, replica),
            sharing.here,
            latest=self._known.latest_edit,
            conflicts=rule.conflicts,
            is_owner=sharing.is_owner(key, thing, rule),
        )
        return Present(thing, mark, edition, is_noted=False)

    def _at(self, thing: Thing | None, replica: Replica | None) -> Instant:
        """When a thing was edited last; a switch of a job and a deletion say no time."""
        if thing is None or (replica and version_in(replica.mark) == thing.version):
            return self.now_us
        at = thing.updated_us if isinstance(thing, Resource) else thing.updated_at
        return at - self.ahead_us


_EDIT_EVENTS: Final = frozenset(
    {
        *(JobCreated, JobSwitched, JobDeleted, JobUpdated),
        *(ResourceSaved, ResourceDeleted, CalendarSaved, CalendarDeleted),
    }
)
"""The events that `keys_of` handles. Most events are about runs, and should cost no call."""


class Edits:
    """The keys of what was edited here since somebody asked last; it hears all entries."""

    MOST: Final = 100_000

    def __init__(self) -> None:
        self._keys = deque[str](maxlen=self.MOST)
        self.is_over = True
        """Whether more was edited than it has, or what is shared changed: all must be looked at."""

    def take(self, committed: Committed) -> None:
        """Hear of an entry, in the thread of the log."""
        for event in committed.events:
            for key in keys_of(event) if type(event) in _EDIT_EVENTS else ():
                self._keys.append(key)
                if len(self._keys) == self.MOST or key.startswith(("placement/", "region/")):
                    self.is_over = True

    def again(self, key: str) -> None:
        """Have one looked at once more."""
        self._keys.append(key)

    def taken(self) -> list[str]:
        """Those keys, each once; nothing where all must be looked at."""
        keys = dict[str, None]()
        while self._keys:
            keys[self._keys.popleft()] = None
        return [*keys]


def keys_of(event: Event) -> Iterator[str]:
    """The things that a fact made, changed or ended."""
    if isinstance(event, JobCreated | JobSwitched | JobDeleted | JobUpdated):
        yield job_key(event.job)
        if isinstance(event, JobUpdated) and event.before and event.before.name != event.job.name:
            yield job_key(event.before)
    elif isinstance(event, ResourceSaved | ResourceDeleted):
        yield event.resource.key
    elif isinstance(event, CalendarSaved):
        yield f"{CALENDAR}//{event.calendar.name}"
        yield from (job_key(job) for job, _ in event.moved)
    elif isinstance(event, CalendarDeleted):
        yield f"{CALENDAR}//{event.name}"


def job_key(job: Job) -> str:
    """By what regions know a job."""
    return f"{JOB}/{job.namespace}/{job.name}"


def all_keys(view: View) -> Iterable[str]:
    """Everything that is here, and what is noted although it is gone."""
    known = dict.fromkeys(one.key for one in view.resources())
    known |= dict.fromkeys(f"{CALENDAR}//{one.name}" for one in view.calendars())
    known |= dict.fromkeys(map(job_key, view.jobs()))
    return known | dict.fromkeys(key for key, _ in view.replicated.after(-1))


def replica_of(stamp: Stamp) -> Replica:
    """What is noted of a stamp."""
    return Replica(stamp.at, stamp.region, stamp.held, stamp.fields, stamp.seen)
