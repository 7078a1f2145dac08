"""Events for subscriptions: written down by any node, and delivered by the leader."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from engine.core.ids import Instant
from engine.guard.need import Known, Need
from engine.state.messages import Command, Event
from engine.state.subscriptions import Delivered

FEATURE = "subscriptions to events"


class PublishedEvent(NamedTuple):
    """An event for the subscriptions that hear of a namespace; `mark` stands for it there."""

    namespace: str
    mark: int
    event: str


class PublishEvents(Command, frozen=True, kw_only=True):
    """Write events down that somebody sent, each once."""

    LEVEL = 3
    FEATURE = FEATURE
    IS_AUTOMATIC = True

    events: tuple[PublishedEvent, ...]


class Moved(NamedTuple):
    """How far a subscription is; the fields are those of `Delivered`."""

    subscription: str
    turn: int
    entry: int
    position: int
    again: int
    waits_since_us: Instant = 0
    fault: str = ""


class Undelivered(NamedTuple):
    """An event that a subscription was not given, after so many attempts, and why."""

    subscription: str
    event: str
    attempts: int
    status_code: int
    error: str


class MoveSubscriptions(Command, frozen=True, kw_only=True):
    """Events were delivered, and others given up."""

    LEVEL = 3
    FEATURE = FEATURE
    IS_AUTOMATIC = True

    epoch: int
    moved: tuple[Moved, ...]
    undelivered: tuple[Undelivered, ...] = ()


class ResendEvents(Command, frozen=True, kw_only=True):
    """Deliver all events behind an entry again; where that is None, those that were given up."""

    ABOUT = "subscription"
    LEVEL = 3
    FEATURE = FEATURE

    subscription: str
    after: int | None = None

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`; the caller must be allowed to read the events."""
        yield Need("subscription:update", self.subscription.split("/")[1])
        yield from known.delegations(self.subscription)


class EventsPublished(Event, frozen=True, kw_only=True):
    """These events are for subscriptions."""

    events: tuple[PublishedEvent, ...]


class EventsUndelivered(Event, frozen=True, kw_only=True):
    """These events were given up."""

    events: tuple[Undelivered, ...]


class SubscriptionMoved(Event, frozen=True, kw_only=True):
    """A subscription is elsewhere now."""

    subscription: str
    delivered: Delivered
