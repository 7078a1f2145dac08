"""What the cluster knows of documents that other regions have, too.

`engine/state/rules/replicas.py` writes what is asked here.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import msgspec

from engine.core.ids import Instant, JobId
from engine.core.value import Record
from engine.federation.assignments import Handoff
from engine.federation.merging import Stamp
from engine.model.calendar import Calendar
from engine.model.job import Job
from engine.model.resource import Resource

if TYPE_CHECKING:
    from engine.state.state import State

JOB: Final = "job"
CALENDAR: Final = "calendar"
SHARED: Final = 1 << 32
"""Where each region runs a job, its generation has a multiple of this in it, of its own."""
_PRIME: Final = (1 << 29) - 3
_VERSION: Final = 32
"""So many bits of a mark have the version, and whether a job is enabled."""

SETTLED: Final = "settled"
"""The rule of its placement decided."""
OPEN: Final = "open"
"""Somebody has to decide."""
DECIDED: Final = "decided"
STATES: Final = (SETTLED, OPEN, DECIDED)

Thing: TypeAlias = Job | Resource | Calendar


class Replica(Stamp, frozen=True, array_like=True):
    """The edits of which a document consists, noted by an `entry`.

    By its `mark` an edit is noticed that was made here since; 0 where the document is deleted.
    """

    mark: int = 0
    entry: int = 0


class Conflict(Record, frozen=True, kw_only=True):
    """An edit that was made at `at` in a region, and overruled elsewhere by who did not know it.

    `body` is the document as it was with that edit, None where it deleted it.
    """

    thing: str
    region: str
    at: Instant
    body: dict[str, Any] | None
    state: str = SETTLED
    entry: int = 0

    @property
    def id(self) -> str:
        """By what people name it; the same in all regions."""
        return f"{self.thing}@{self.region}.{self.at}"

    def is_news(self, known: Conflict | None) -> bool:
        """Whether it is further than what is known of it; what was decided anywhere stays so."""
        return known is None or STATES.index(self.state) > STATES.index(known.state)


class Notes(Record, frozen=True, kw_only=True):
    """What became of documents in all regions.

    `things` are by key, None where nobody speaks of one any more, and `before` has the marks by
    which that was found: it does not hold where something was edited since. `faults` say why
    something is not the same in all regions, with an empty text where it is again.
    """

    things: dict[str, Replica | None] = msgspec.field(default_factory=dict)
    before: dict[str, int] = msgspec.field(default_factory=dict)
    conflicts: tuple[Conflict, ...] = ()
    faults: dict[str, str] = msgspec.field(default_factory=dict)


@dataclass(slots=True)
class Replicas:
    """By key what is known of each document, the latest change last.

    `latest` is the latest edit that this region knows of any. `handoffs` has this region's record
    of each shared job, and `handoffs_entry` is the entry that last changed an assignment.
    """

    latest: Instant = 0
    known: dict[str, Replica] = field(default_factory=dict)
    conflicts: dict[str, Conflict] = field(default_factory=dict)
    faults: dict[str, str] = field(default_factory=dict)
    handoffs: dict[JobId, Handoff] = field(default_factory=dict)
    handoffs_entry: int = 0


def mark_of(thing: Thing | None) -> int:
    """A number that changes with each edit; 0 where there is nothing.

    A job's generation changes with its calendar, too, and its switch alone is no version.
    """
    if thing is None:
        return 0
    if isinstance(thing, Job):
        made = thing.created_at * 8_191 + thing.generation
        version = thing.version * 2 + thing.enabled
    else:
        made = thing.created_us if isinstance(thing, Resource) else thing.updated_at
        version = thing.version * 2
    return made % _PRIME << _VERSION | version


def version_in(mark: int) -> int:
    """The version of a thing that had this mark."""
    return mark % (1 << _VERSION) // 2


def is_enabled_in(mark: int) -> bool:
    """Whether a job that had this mark was enabled."""
    return bool(mark % 2)


def thing_in(state: State, key: str) -> Thing | None:
    """What is known by a key such as `job/default/backup`."""
    kind, namespace, name = key.split("/", 2)
    if kind == JOB:
        return state.jobs.get(state.by_name.get(namespace, {}).get(name, ""))
    if kind == CALENDAR:
        return state.calendars.get(name)
    return state.resources.get(key)
