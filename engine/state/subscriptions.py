"""The delivery progress of each event subscription."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from msgspec import UNSET, UnsetType

from engine.core.ids import Instant
from engine.core.value import Record, Value

SEEN_MAX: Final = 100_000
"""Number of published events that are remembered to detect duplicates."""
END: Final = 2**31 - 1
"""A position after all events of a log entry."""
LIVE, ABANDONED, REPLAY = "live", "abandoned", "replay"
"""A subscription's ranges: new events, resent abandoned events, and events resent since a time."""


class Cursor(Value, frozen=True, kw_only=True):
    """The progress of delivery through a range. A position is a log index and an offset in it.

    Attributes:
        reached: the events up to this position were delivered or abandoned, except for `waiting`.
        waiting: the positions of those exceptions, in order.
        upto: the log index at which a resend ends, or 0 for live delivery.
    """

    reached: tuple[int, int]
    waiting: tuple[tuple[int, int], ...] = ()
    upto: int = 0

    @property
    def start(self) -> tuple[int, int]:
        """The position after which delivery continues."""
        return (self.waiting[0][0], self.waiting[0][1] - 1) if self.waiting else self.reached

    @property
    def is_resending(self) -> bool:
        return bool(self.upto) and self.start < (self.upto, END)


class MissingField(Value, frozen=True, kw_only=True):
    """A filter that has read a field which an event lacks, and the error about that."""

    filter: str
    error: str


class DeliveryPosition(Record, frozen=True, kw_only=True):
    """The log position up to which a subscription's events were delivered or abandoned.

    Attributes:
        turn: the number of resends below log level 5. It is part of every delivery ID.
        again: abandoned events from log entries after this index are redelivered.
        again_upto: the log index at which that redelivery ends.
        waits_since_us: the time of the oldest undelivered event, or 0 if there is none.
        fault: the error that is holding up that event.
        has_new_keys: whether the events that are resent since a time get new delivery IDs.
        cursors: from log level 5, the exact progress of each range. Read it through `ranges`.
        last_abandoned: from log level 8, the latest log entry that abandoned events.
        missing: from log level 8, the latest filter for which an event has lacked a field.
    """

    entry: int
    position: int
    turn: int = 0
    again: int = 0
    again_upto: int = 0
    waits_since_us: Instant = 0
    fault: str = ""
    cursors: dict[str, Cursor] = {}  # noqa: RUF012  # msgspec copies an empty default
    has_new_keys: bool = False
    last_abandoned: int | UnsetType = UNSET
    missing: MissingField | UnsetType = UNSET

    def missing_field(self, present_filter: str) -> str:
        """Return the error about a field of the present filter that an event has lacked, or ""."""
        return self.missing.error if self.missing and self.missing.filter == present_filter else ""

    @property
    def has_abandoned_events(self) -> bool:
        """Whether events were abandoned that no resend has dealt with."""
        return (self.last_abandoned or 0) > self.again

    @property
    def ranges(self) -> dict[str, Cursor]:
        """The cursor of each range, at any log level."""
        ranges = {LIVE: Cursor(reached=(self.entry, self.position))}
        if self.again_upto:
            ranges[ABANDONED] = Cursor(reached=(self.again, END), upto=self.again_upto)
        return ranges | self.cursors


@dataclass(slots=True)
class Subscriptions:
    """The state of all event subscriptions.

    Attributes:
        delivered: the delivery position of each subscription, by resource key.
        watched: the event types that are only recorded while a subscription or trigger wants them.
        seen: the fingerprints of published events, each with the index of its log entry.
    """

    delivered: dict[str, DeliveryPosition] = field(default_factory=dict)
    watched: tuple[str, ...] = ()
    seen: dict[int, int] = field(default_factory=dict)
