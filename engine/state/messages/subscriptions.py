"""Commands and events of event subscriptions.

Any node records published events, and the leader delivers them.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from engine.core.ids import Instant
from engine.guard.need import Need, StateLookup
from engine.state.messages import Command, Event
from engine.state.subscriptions import Cursor, DeliveryPosition, MissingField


class PublishedEvent(NamedTuple):
    """An event published to a namespace's subscriptions. `mark` is its fingerprint there."""

    namespace: str
    mark: int
    event: str


class PublishEvents(Command, frozen=True, kw_only=True):
    """Record events that callers have published, each at most once."""

    LEVEL = 3
    IS_AUTOMATIC = True

    events: tuple[PublishedEvent, ...]


class DeliveryProgress(NamedTuple):
    """The delivery progress of a subscription. The fields are those of `DeliveryPosition`."""

    subscription: str
    turn: int
    entry: int
    position: int
    again: int
    waits_since_us: Instant = 0
    fault: str = ""


class Undelivered(NamedTuple):
    """An event whose delivery to a subscription was abandoned, with the attempts and error."""

    subscription: str
    event: str
    attempts: int
    status_code: int
    error: str


class MoveSubscriptions(Command, frozen=True, kw_only=True):
    """Record subscriptions' delivery progress and the events whose delivery was abandoned."""

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    moved: tuple[DeliveryProgress, ...]
    undelivered: tuple[Undelivered, ...] = ()
    cursors: dict[str, dict[str, Cursor]] | None = None
    """The cursors of the subscriptions in `moved`, by subscription and range."""
    missing: dict[str, MissingField] | None = None
    """The fields of their filters that events have newly lacked, by subscription."""


class ResendEvents(Command, frozen=True, kw_only=True):
    """Redeliver a subscription's events after the log index `after`.

    If `after` is None, redeliver only the events whose delivery was abandoned.
    """

    ABOUT = "subscription"
    LEVEL = 3

    subscription: str
    after: int | None = None
    has_new_keys: bool = False

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `subscription:update` and the permissions to read the subscription's events."""
        yield Need("subscription:update", self.subscription.split("/")[1])
        yield from known.delegations(self.subscription)


class EventsPublished(Event, frozen=True, kw_only=True):
    """Events were published for delivery to subscriptions."""

    events: tuple[PublishedEvent, ...]


class EventsUndelivered(Event, frozen=True, kw_only=True):
    """The delivery of events to subscriptions was abandoned."""

    events: tuple[Undelivered, ...]


class SubscriptionMoved(Event, frozen=True, kw_only=True):
    """The delivery position of a subscription has changed."""

    subscription: str
    delivered: DeliveryPosition
