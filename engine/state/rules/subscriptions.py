"""State machine rules for event subscriptions: published events and delivery progress."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.model.events.event import ON_DEMAND_EVENT_TYPES, matches_event_type
from engine.model.resource import Resource
from engine.state.messages import Accepted, Rejected
from engine.state.messages.subscriptions import (
    EventsPublished,
    EventsUndelivered,
    MoveSubscriptions,
    PublishEvents,
    ResendEvents,
    SubscriptionMoved,
)
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State
from engine.state.subscriptions import (
    ABANDONED,
    END,
    LIVE,
    REPLAY,
    SEEN_MAX,
    Cursor,
    DeliveryPosition,
)

LISTENERS: Final = ("subscription", "trigger")
"""The resource kinds that declare which event types they want."""


@decides(PublishEvents)
def publish(state: State, command: PublishEvents, context: Context) -> Decision:
    """Record published events. Never refused, but duplicates are left out."""
    fresh = {
        event.mark: event for event in command.events if event.mark not in state.subscriptions.seen
    }
    if fresh:
        yield EventsPublished(events=tuple(fresh.values()))
    return Accepted(value=len(fresh))


@evolves(EventsPublished)
def published(state: State, event: EventsPublished) -> None:
    """Remember the fingerprints of published events for deduplication."""
    seen = state.subscriptions.seen
    for published_event in event.events:
        seen[published_event.mark] = state.applied_index
    while len(seen) > SEEN_MAX:
        del seen[next(iter(seen))]


@decides(MoveSubscriptions)
def move(state: State, command: MoveSubscriptions, context: Context) -> Decision:
    """Record subscriptions' delivery progress, unless a user repositioned them meanwhile."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    positions = state.subscriptions.delivered
    current = [
        progress
        for progress in command.moved
        if progress.turn == _turn(positions.get(progress.subscription))
    ]
    names = {progress.subscription for progress in current}
    if lost := tuple(event for event in command.undelivered if event.subscription in names):
        yield EventsUndelivered(events=lost)
    for progress in current:
        now = structs.replace(
            positions[progress.subscription],
            entry=progress.entry,
            position=progress.position,
            again=progress.again,
            waits_since_us=progress.waits_since_us,
            fault=progress.fault,
        )
        if context.rules.has_subscription_cursors:
            before = positions[progress.subscription]
            # A command that was built below level 5 has positions, but no cursors.
            reported = structs.replace(now, cursors={}).ranges
            cursors = _advanced(
                before.ranges, (command.cursors or {}).get(progress.subscription, reported)
            )
            entry, position = cursors[LIVE].start
            again = max(before.again, now.again)
            now = structs.replace(now, entry=entry, position=position, again=again, cursors=cursors)
        has_abandoned = any(event.subscription == progress.subscription for event in lost)
        if has_abandoned and context.rules.notes_abandoned_events:
            now = structs.replace(now, last_abandoned=context.index)
        if missing := (command.missing or {}).get(progress.subscription):
            now = structs.replace(now, missing=missing)
        yield SubscriptionMoved(subscription=progress.subscription, delivered=now)
    return Accepted(value=len(current))


def _advanced(stored: dict[str, Cursor], reported: dict[str, Cursor]) -> dict[str, Cursor]:
    """Move cursors forward. The progress of a replay that was restarted meanwhile is ignored."""
    cursors = dict(stored)
    for name, old in stored.items():
        new = reported.get(name, old)
        if new.start >= old.start and (name != REPLAY or new.upto == old.upto):
            cursors[name] = structs.replace(new, upto=old.upto)
    return cursors


def _turn(delivered: DeliveryPosition | None) -> int:
    """Return how often users have moved an event subscription's delivery position.

    Return -1 if the subscription was deleted, which no progress update matches.
    """
    return delivered.turn if delivered else -1


@decides(ResendEvents)
def resend(state: State, command: ResendEvents, context: Context) -> Decision:
    """Redeliver a subscription's events after a log index, or those that were abandoned."""
    delivered = state.subscriptions.delivered.get(command.subscription)
    if delivered is None:
        message = f"there is no {command.subscription}"
        return Rejected(code="NOT_FOUND", message=message, field="name")
    now = structs.replace(delivered, turn=delivered.turn + 1)
    if context.rules.has_subscription_cursors:
        now = _with_resend(delivered, command, context.index)
    elif command.after is None:
        now = structs.replace(now, again_upto=context.index)
    else:
        now = structs.replace(now, entry=min(command.after, context.index), position=END)
    yield SubscriptionMoved(subscription=command.subscription, delivered=now)
    return Accepted(value=now.turn)


def _with_resend(delivered: DeliveryPosition, command: ResendEvents, upto: int) -> DeliveryPosition:
    """Add a resend, which includes what remains of an earlier one of the same kind."""
    if command.after is None:
        delivered = structs.replace(delivered, again_upto=upto)
        resent = {ABANDONED: structs.replace(delivered.ranges[ABANDONED], upto=upto)}
    else:
        start, earlier = (command.after, END), delivered.cursors.get(REPLAY)
        has_new_keys = command.has_new_keys
        if earlier is not None and earlier.is_resending:
            start = min(start, earlier.start)
            has_new_keys = has_new_keys or delivered.has_new_keys
        delivered = structs.replace(delivered, has_new_keys=has_new_keys)
        resent = {REPLAY: Cursor(reached=start, upto=upto)}
    return structs.replace(delivered, cursors=delivered.cursors | resent)


@evolves(SubscriptionMoved)
def moved(state: State, event: SubscriptionMoved) -> None:
    """Store a subscription's new delivery position."""
    state.subscriptions.delivered[event.subscription] = event.delivered


@evolves(EventsUndelivered)
def undelivered(state: State, event: EventsUndelivered) -> None:
    """Leave the state unchanged, because undelivered events are only stored in the history."""


def follow(state: State, resource: Resource, *, gone: bool = False) -> None:
    """Update the watched event types when a subscription or trigger is saved or deleted.

    A new subscription starts with the next event.
    """
    subscriptions = state.subscriptions
    if resource.kind == LISTENERS[0]:
        if gone:
            del subscriptions.delivered[resource.key]
        elif resource.key not in subscriptions.delivered:
            subscriptions.delivered[resource.key] = DeliveryPosition(
                entry=state.applied_index, position=END, again=state.applied_index
            )
    wanted_types = {
        type_
        for listener in state.resources.values()
        if listener.kind in LISTENERS
        for type_ in ON_DEMAND_EVENT_TYPES
        if matches_event_type(type_, listener.body.get("event_types", ()))
    }
    subscriptions.watched = tuple(sorted(wanted_types))
