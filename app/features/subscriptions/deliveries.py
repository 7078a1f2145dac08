"""Leader task that delivers events to all subscriptions, independently of each other."""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from collections.abc import Callable, Collection
from functools import partial
from typing import Final, NamedTuple

import structlog

from app.features.subscriptions.delivery import Delivery
from app.features.subscriptions.ranges import EventPage, EventRange
from app.node.event_sender import EventRequestBuilder, EventSender, MakeWorker
from app.node.keyring import Keyring
from engine.core.clock import Clock
from engine.core.containment import contained, describe_error
from engine.core.errors import ChronosError
from engine.core.supervisor import spawn
from engine.core.waiting import wait_for_next_poll
from engine.history.queries.journal import (
    LogPosition,
    named_events_after,
    undelivered_after,
)
from engine.history.readable import Readable
from engine.model.resource import CONNECTION, Resource
from engine.raft.store import Store
from engine.state.messages.subscriptions import DeliveryProgress, MoveSubscriptions
from engine.state.subscriptions import (
    ABANDONED,
    END,
    LIVE,
    REPLAY,
    Cursor,
    DeliveryPosition,
    MissingField,
)

log = structlog.get_logger(__name__)

POLL_INTERVAL_S: Final = 1.0
"""Seconds between checks for changed subscriptions and writes of their progress to the log."""
CHECKPOINT_ENTRIES: Final = 10_000
"""Number of log entries after which a subscription without events records its position."""
CACHED_PAGES_MAX: Final = 16


class DeliveryKey(NamedTuple):
    """Identifies a delivery task. If one of these values changes, its progress is void."""

    name: str
    created_us: int
    turn: int


class DeliveryTask(NamedTuple):
    """A running delivery, which is drained and replaced when its `revision` is outdated."""

    delivery: Delivery
    task: asyncio.Task[None]
    revision: tuple[int, ...]


class SharedEventReader:
    """Reads events from the history once for all subscriptions at the same log position."""

    def __init__(self, history: Readable, store: Store):
        self._store = store
        self._history = history
        self._parts: OrderedDict[LogPosition, asyncio.Task[EventPage]] = OrderedDict()

    async def after(self, place: LogPosition) -> EventPage:
        """Return the next events after a position, and the position that was read up to."""
        if place >= (self._store.view.applied_index, END):
            return [], place
        if place >= (await asyncio.to_thread(lambda: self._history.watermark), END):
            return [], place
        part = self._parts.get(place)
        if part is None or (part.done() and part.exception() is not None):
            read = asyncio.to_thread(named_events_after, self._history, place, self._store.view.job)
            part = asyncio.create_task(read)
            self._parts[place] = part
            if len(self._parts) > CACHED_PAGES_MAX:
                self._parts.popitem(last=False)
        return await asyncio.shield(part)


class SubscriptionManager:
    """Runs a delivery task for each subscription, and records its progress in the Raft log.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        history: this node's history, which has the events.
        keyring: decrypts the secrets that sign events.
        epoch: returns the epoch of this node's leadership.
        clock: the clock of the Raft log.
        make_worker: creates the dispatch worker that sends events.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        history: Readable,
        keyring: Keyring,
        *,
        epoch: Callable[[], int],
        clock: Clock,
        make_worker: MakeWorker,
    ):
        self._node = node
        self._store = store
        self._history = history
        self._keyring = keyring
        self._epoch = epoch
        self._sender = EventSender(make_worker, clock)
        self._journal = SharedEventReader(history, store)
        self._active: dict[DeliveryKey, DeliveryTask] = {}
        self._errors: dict[str, str] = {}
        """The errors of subscriptions whose delivery cannot be started."""

    async def run(self) -> None:
        """Deliver events to all subscriptions, until cancelled."""
        try:
            while True:
                try:
                    self._reconcile()
                    await self._record_progress()
                except ChronosError as error:
                    log.warning("subscription progress not recorded; retrying", error=str(error))
                await wait_for_next_poll(POLL_INTERVAL_S)
        finally:
            self._end([*self._active])
            await self._sender.close()

    def _subscriptions(self) -> dict[DeliveryKey, tuple[Resource, DeliveryPosition]]:
        view = self._store.view
        return {
            DeliveryKey(resource.key, resource.created_us, progress.turn): (resource, progress)
            for resource in view.resources("subscription")
            if (progress := view.delivery_position(resource.key))
        }

    def _reconcile(self) -> None:
        """Start, replace and stop delivery tasks to match the subscriptions and their resends."""
        subscriptions = self._subscriptions()
        self._end(self._active.keys() - subscriptions.keys())
        for key, (subscription, progress) in subscriptions.items():
            is_active = self._store.view.is_active(subscription)
            resends = (cursor.upto for cursor in progress.ranges.values())
            revision = (subscription.version, *self._connection(subscription), *resends)
            if running := self._active.get(key):
                running.delivery.is_draining = running.revision != revision or not is_active
                if running.delivery.is_drained:
                    self._end([key])
            if is_active and key not in self._active:
                with contained("subscription", key.name) as outcome:
                    self._begin(key, subscription, progress, revision)
                if outcome.error is not None:
                    self._errors[key.name] = describe_error(outcome.error)

    def _connection(self, subscription: Resource) -> tuple[int, ...]:
        """Return the creation time and version of a subscription's connection, if it has one."""
        server = next((ref for ref in subscription.refs if ref.startswith(CONNECTION)), "")
        connection = self._store.view.resource(server) if server else None
        return (connection.created_us, connection.version) if connection else ()

    def _begin(
        self,
        key: DeliveryKey,
        subscription: Resource,
        progress: DeliveryPosition,
        revision: tuple[int, ...],
    ) -> None:
        sealed = subscription.sealed.get("secret")
        self._errors.pop(subscription.key, None)
        try:
            secret = self._keyring.open(sealed, f"{subscription.key}.secret") if sealed else ""
            requests = EventRequestBuilder(subscription, self._store.view.resource, secret)
        except (ChronosError, ValueError) as error:
            self._errors[subscription.key] = str(error)
            return
        abandoned = partial(self._read_abandoned, subscription)
        ranges = {
            name: EventRange(
                cursor,
                abandoned if name == ABANDONED else self._journal.after,
                has_new_keys=name == REPLAY and progress.has_new_keys,
            )
            for name, cursor in progress.ranges.items()
        }
        delivery = Delivery(
            subscription, key.turn, ranges, requests, self._sender, self._store.view
        )
        task = spawn("subscription-delivery", delivery.run, item=subscription.key)
        self._active[key] = DeliveryTask(delivery, task, revision)

    async def _read_abandoned(self, subscription: Resource, after: LogPosition) -> EventPage:
        return await asyncio.to_thread(
            undelivered_after, self._history, subscription.namespace, subscription.name, after
        )

    def _end(self, keys: Collection[DeliveryKey]) -> None:
        for key in keys:
            self._active.pop(key).task.cancel()

    # ---- progress in the Raft log ----

    async def _record_progress(self) -> None:
        """Write the progress of subscriptions, and their abandoned events, to the Raft log."""
        moved: list[DeliveryProgress] = []
        cursors: dict[str, dict[str, Cursor]] = {}
        finished: dict[Delivery, int] = {}
        missing = self._newly_missing_fields()
        for key, (_, recorded) in self._subscriptions().items():
            ranges, waits_since_us, error = recorded.ranges, 0, self._errors.get(key.name, "")
            delivery = self._active[key].delivery if key in self._active else None
            if delivery:
                delivery.collect_abandoned()
                ranges |= {name: events.cursor for name, events in delivery.ranges.items()}
                waits_since_us, error = (
                    delivery.waits_since_us,
                    delivery.loop_error or delivery.error,
                )
                if delivery.unrecorded:
                    finished[delivery] = delivery.unrecorded
            entry, position = (
                ranges[ABANDONED].start if ABANDONED in ranges else (recorded.again, END)
            )
            again = entry if position == END else entry - 1
            now = DeliveryProgress(
                key.name, key.turn, *ranges[LIVE].start, again, waits_since_us, error
            )
            has_replayed = ranges.get(REPLAY) != recorded.cursors.get(REPLAY)
            has_news = delivery in finished or has_replayed or key.name in missing
            if has_news or _is_worth_recording(recorded, now):
                moved.append(now)
                cursors[key.name] = ranges
        if not moved:
            return
        command = MoveSubscriptions(
            epoch=self._epoch(),
            moved=tuple(moved),
            undelivered=tuple(event for delivery in finished for event in delivery.lost),
            cursors=cursors,
            missing=missing or None,
        )
        await self._store.propose(command, actor=self._node)
        for delivery, count in finished.items():
            delivery.unrecorded -= count
            delivery.lost.clear()
        if any(delivery.is_drained for delivery in finished):
            self._reconcile()

    def _newly_missing_fields(self) -> dict[str, MissingField]:
        """Return the fields that events have lacked, unless they are recorded or cannot be yet."""
        if not self._store.view.rules().notes_abandoned_events:
            return {}
        return {
            key.name: found
            for key, (_, recorded) in self._subscriptions().items()
            if key in self._active
            and (found := self._active[key].delivery.missing)
            and found != recorded.missing
        }


def _is_worth_recording(recorded: DeliveryPosition, now: DeliveryProgress) -> bool:
    """Return whether a subscription's progress has changed enough to write to the log.

    Writing every change would never end, because each write is itself a new log entry.
    """
    return (
        now.entry - recorded.entry >= CHECKPOINT_ENTRIES
        or now.again != recorded.again
        or now.fault != recorded.fault
        or now.waits_since_us != recorded.waits_since_us
    )
