"""The replication state of jobs, calendars and resources shared with other regions."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

import msgspec

from engine.core.ids import Instant, JobId
from engine.core.value import Record
from engine.federation.assignments import Handoff
from engine.federation.merging import Stamp
from engine.model.calendar import Calendar
from engine.model.jobs.job import Job
from engine.model.resource import Resource

JOB: Final = "job"
CALENDAR: Final = "calendar"
SHARED: Final = 1 << 32
"""Offset between the generations of a job that runs in every region.

Each region adds its own multiple of this to the job's generation.
"""
_PRIME: Final = (1 << 29) - 3
_VERSION_BITS: Final = 32
"""Number of low bits of an edit fingerprint that hold the version and the enabled flag."""
UNREVIEWED_BIT: Final = 1 << 61
"""The bit of an edit fingerprint that is set for a job that needs review."""

SETTLED: Final = "settled"
"""Conflict state: the rule of the document's placement resolved it automatically."""
OPEN: Final = "open"
"""Conflict state: a user has to resolve it."""
DECIDED: Final = "decided"
STATES: Final = (SETTLED, OPEN, DECIDED)

ReplicatedDocument = Job | Resource | Calendar


class Replica(Stamp, frozen=True, array_like=True):
    """The edits that a replicated document contains, as recorded by the log entry `entry`.

    `mark` is the document's fingerprint at that time, which reveals later local edits. It is 0 if
    the document is deleted.
    """

    mark: int = 0
    entry: int = 0


class Conflict(Record, frozen=True, kw_only=True):
    """An edit made in `region` at `at` that was overwritten by a concurrent edit elsewhere.

    `body` is the document as it was after that edit, or None if the edit deleted it.
    """

    thing: str
    region: str
    at: Instant
    body: dict[str, Any] | None
    state: str = SETTLED
    entry: int = 0

    @property
    def id(self) -> str:
        """The id by which users refer to the conflict. It is the same in all regions."""
        return f"{self.thing}@{self.region}.{self.at}"

    def supersedes(self, stored: Conflict | None) -> bool:
        """Return whether this edit conflict is closer to resolution than its stored record.

        A conflict that was resolved in any region stays resolved.
        """
        return stored is None or STATES.index(self.state) > STATES.index(stored.state)


class ReplicationUpdate(Record, frozen=True, kw_only=True):
    """An update to the replication status of documents shared between regions.

    Attributes:
        things: the new record of each document by key, or None if no region refers to it any more.
        before: the fingerprints that the update is based on. It does not apply to a document that
            was edited since.
        faults: why a document is not the same in all regions. An empty text clears the error.
    """

    things: dict[str, Replica | None] = msgspec.field(default_factory=dict)
    before: dict[str, int] = msgspec.field(default_factory=dict)
    conflicts: tuple[Conflict, ...] = ()
    faults: dict[str, str] = msgspec.field(default_factory=dict)


@dataclass(slots=True)
class Replicas:
    """The replication state of all documents shared with other regions.

    Attributes:
        latest: the time of the latest edit to any document that this region knows of.
        known: the record of each document by key, with the most recently changed one last.
        handoffs: this region's record of each shared job.
        handoffs_entry: the index of the log entry that last changed an assignment.
    """

    latest: Instant = 0
    known: dict[str, Replica] = field(default_factory=dict)
    conflicts: dict[str, Conflict] = field(default_factory=dict)
    faults: dict[str, str] = field(default_factory=dict)
    handoffs: dict[JobId, Handoff] = field(default_factory=dict)
    handoffs_entry: int = 0


def edit_fingerprint(document: ReplicatedDocument | None) -> int:
    """Return a fingerprint that changes with each edit of a document, or 0 for None.

    For a job it includes the generation, which also changes with the job's calendar, and the
    enabled and review flags, which change without a new version.
    """
    if document is None:
        return 0
    if isinstance(document, Job):
        identity = document.created_at * 8_191 + document.generation
        version = document.version * 2 + document.enabled
        version |= UNREVIEWED_BIT if document.needs_review else 0
    else:
        identity = document.created_us if isinstance(document, Resource) else document.updated_at
        version = document.version * 2
    return identity % _PRIME << _VERSION_BITS | version


def fingerprint_version(mark: int) -> int:
    """Return the document version that is encoded in an edit fingerprint."""
    return mark % (1 << _VERSION_BITS) // 2


def fingerprint_is_enabled(mark: int) -> bool:
    """Return whether the job was enabled, as encoded in its edit fingerprint."""
    return bool(mark % 2)
