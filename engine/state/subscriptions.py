"""The delivery progress of each event subscription."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from engine.core.ids import Instant
from engine.core.value import Record

SEEN_MAX: Final = 100_000
"""Number of published events that are remembered to detect duplicates."""


class DeliveryPosition(Record, frozen=True, kw_only=True):
    """The log position up to which a subscription's events were delivered or abandoned.

    Attributes:
        turn: how often a user has repositioned the subscription.
        again: abandoned events from log entries after this index are redelivered.
        again_upto: the log index at which that redelivery ends.
        waits_since_us: the time of the oldest undelivered event, or 0 if there is none.
        fault: the error that is holding up that event.
    """

    entry: int
    position: int
    turn: int = 0
    again: int = 0
    again_upto: int = 0
    waits_since_us: Instant = 0
    fault: str = ""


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
