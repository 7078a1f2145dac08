"""Records external events for delivery to subscriptions, and requests redeliveries."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from functools import lru_cache
from typing import Final

import orjson

from app.writes.gate import Gate
from app.writes.gathering import ENTRY_BYTES, ENTRY_EVENTS, RequestBatcher
from app.writes.refused import Refused
from engine.core import limits
from engine.core.ids import event_mark, new_request_id
from engine.guard.caller import access_of
from engine.guard.namespace_set import NamespaceSet
from engine.model.events.event import Event, hops_of, identity_of, matches_event_type
from engine.state.messages.subscriptions import PublishedEvent, PublishEvents, ResendEvents

CACHED_TYPES_MAX: Final = 10_000


class SubscriptionWrites:
    """Write operations on event subscriptions. Use it from a single event loop."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view
        self._batcher = RequestBatcher(self._propose)
        self._edition = -1
        self._by_namespace: dict[str, tuple[str, ...]] = {}
        self._subscribed_namespaces = lru_cache(CACHED_TYPES_MAX)(self._find_namespaces)

    async def publish(
        self, events: Sequence[Event], *, actor: str, namespace: str | None = None
    ) -> None:
        """Publish events to the subscriptions in the namespaces where the caller may send events.

        Args:
            events: the events, as `event_of` creates them.
            actor: the caller who sends them.
            namespace: limits delivery to this namespace.

        Raises:
            Refused: an event is being forwarded in a loop.
            ChronosError: there is no leader. Resending is safe, because each event is delivered
                only once.
        """
        self._refresh_index()
        if not self._by_namespace:
            return
        allowed = access_of(actor).namespaces_with("event:create")
        if namespace is not None:
            allowed = allowed.within(NamespaceSet(frozenset((namespace,))))
        published = []
        for event in events:
            if hops_of(event) >= limits.EVENT_HOPS.maximum:
                hops = limits.EVENT_HOPS.maximum
                message = f"event {event['id'][:80]!r} has already been forwarded {hops} times"
                raise Refused("CONFLICT", f"{message}: it appears to be in a delivery loop")
            if subscribed := [
                candidate
                for candidate in self._subscribed_namespaces(event["type"])
                if candidate in allowed
            ]:
                text = orjson.dumps(event).decode()
                for destination in subscribed:
                    mark = event_mark(f"journal/{destination}", 0, *identity_of(event))
                    published.append(PublishedEvent(destination, mark, text))
        if published:
            await self._batcher.take(published)

    async def resend(
        self,
        subscription: str,
        after: int | None,
        *,
        has_new_keys: bool,
        actor: str,
        request_id: str,
    ) -> None:
        """Redeliver a subscription's events: all after log entry `after`, or the undeliverable.

        Raises:
            Refused: the subscription does not exist, or the caller may not change it.
        """
        command = ResendEvents(subscription=subscription, after=after, has_new_keys=has_new_keys)
        await self._proposer.propose(command, actor, request_id)

    def _refresh_index(self) -> None:
        """Rebuild the index of subscribed event types by namespace, if resources have changed."""
        if (edition := self._view.resource_changes) == self._edition:
            return
        types: defaultdict[str, set[str]] = defaultdict(set)
        for subscription in self._view.resources("subscription"):
            types[subscription.namespace].update(subscription.body["event_types"])
        self._by_namespace = {name: tuple(sorted(patterns)) for name, patterns in types.items()}
        self._subscribed_namespaces.cache_clear()
        self._edition = edition

    def _find_namespaces(self, type_: str) -> tuple[str, ...]:
        """Return the namespaces that have a subscription to an event type."""
        return tuple(
            name for name, types in self._by_namespace.items() if matches_event_type(type_, types)
        )

    async def _propose(self, requests: list[list[PublishedEvent]]) -> list[None]:
        """Write the events of several callers to the Raft log, in as few entries as fit."""
        events = [event for batch in requests for event in batch]
        while events:
            size = count = 0
            while count < min(len(events), ENTRY_EVENTS) and size <= ENTRY_BYTES:
                size += len(events[count].event)
                count += 1
            command = PublishEvents(events=tuple(events[:count]))
            await self._proposer.propose(command, "", new_request_id())
            events = events[count:]
        return [None] * len(requests)
