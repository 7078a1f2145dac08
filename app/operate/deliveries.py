"""Leader task that delivers events to all subscriptions, independently of each other."""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from collections.abc import Callable, Collection
from functools import partial
from typing import Final, NamedTuple

import structlog

from app.keyring import Keyring
from app.operate.courier import Courier, Letters, MakeWorker
from app.operate.delivery import Delivery
from engine.core.clock import Clock
from engine.core.containment import contained, describe_error
from engine.core.errors import ChronosError
from engine.core.supervisor import spawn
from engine.history.journal import END, Happened, Place, given_up, happened
from engine.history.readable import Readable
from engine.model.resource import CONNECTION, Resource
from engine.raft.store import Store
from engine.state.messages.subscriptions import Moved, MoveSubscriptions
from engine.state.subscriptions import Delivered

log = structlog.get_logger(__name__)

LOOK_S: Final = 1.0
"""Seconds between checks for changed subscriptions and writes of their progress to the log."""
NOTE_ENTRIES: Final = 10_000
"""Number of log entries after which a subscription without events records its position."""
PARTS_KEPT: Final = 16

Found = tuple[list[Happened], Place]


class Key(NamedTuple):
    """Identifies a delivery task: a subscription, and the values whose change restarts it."""

    name: str
    made: tuple[int, ...]
    turn: int
    is_again: bool


class Journal:
    """Reads events from the history once for all subscriptions at the same position."""

    def __init__(self, history: Readable):
        self._history = history
        self._parts: OrderedDict[Place, asyncio.Task[Found]] = OrderedDict()

    async def after(self, place: Place) -> Found:
        """Return the next events after a position, and the position that was read up to."""
        if self._history.watermark <= place.entry:
            return [], place
        part = self._parts.get(place)
        if part is None or (part.done() and part.exception() is not None):
            part = asyncio.create_task(asyncio.to_thread(happened, self._history, place))
            self._parts[place] = part
            if len(self._parts) > PARTS_KEPT:
                self._parts.popitem(last=False)
        return await asyncio.shield(part)


class Deliveries:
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
        self._courier = Courier(make_worker, clock)
        self._journal = Journal(history)
        self._served: dict[Key, tuple[Delivery, asyncio.Task[None]]] = {}
        self._noted: dict[Key, int] = {}
        """For each delivery task, the number of finished events already recorded in the log."""
        self._faults: dict[str, str] = {}
        """The errors of subscriptions whose delivery cannot be started."""

    async def run(self) -> None:
        """Deliver events to all subscriptions, until cancelled."""
        try:
            while True:
                try:
                    await self._follow()
                    await self.note()
                except ChronosError as error:
                    log.warning("subscription progress not recorded; retrying", error=str(error))
                await asyncio.sleep(LOOK_S)
        finally:
            self._end([*self._served])
            await self._courier.close()

    async def _follow(self) -> None:
        """Start delivery for new subscriptions, and stop it for changed or deleted ones."""
        desired = {}
        for subscription in self._store.view.resources("subscription"):
            progress = self._store.view.delivered(subscription.key)
            if progress is None or not self._store.view.is_active(subscription):
                continue
            revision = (
                subscription.created_us,
                subscription.version,
                *self._connection(subscription),
            )
            desired[Key(subscription.key, revision, progress.turn, False)] = subscription, progress
            if progress.again < progress.again_upto:
                desired[Key(subscription.key, revision, progress.turn, True)] = (
                    subscription,
                    progress,
                )
        self._end(self._served.keys() - desired.keys())
        for key in desired.keys() - self._served.keys():
            with contained("subscription", key.name) as outcome:
                self._begin(key, *desired[key])
            if outcome.error is not None:
                self._faults[key.name] = describe_error(outcome.error)

    def _connection(self, subscription: Resource) -> tuple[int, ...]:
        """Return the creation time and version of a subscription's connection, if it has one."""
        server = next((ref for ref in subscription.refs if ref.startswith(CONNECTION)), "")
        connection = self._store.view.resource(server) if server else None
        return (connection.created_us, connection.version) if connection else ()

    def _begin(self, key: Key, subscription: Resource, progress: Delivered) -> None:
        sealed = subscription.sealed.get("secret")
        self._faults.pop(subscription.key, None)
        try:
            secret = self._keyring.open(sealed, f"{subscription.key}.secret") if sealed else ""
            letters = Letters(subscription, self._store.view.resource, secret)
        except (ChronosError, ValueError) as error:
            self._faults[subscription.key] = str(error)
            return
        start, turn, read = (
            Place(progress.entry, progress.position),
            str(progress.turn),
            self._journal.after,
        )
        if key.is_again:
            start, turn = Place(progress.again, END), f"{turn} again"
            read = partial(self._given_up, subscription, progress.again_upto)
        delivery = Delivery(
            subscription, turn, start, read, letters, self._courier, self._store.view
        )
        self._served[key] = (
            delivery,
            spawn("subscription-delivery", delivery.run, item=subscription.key),
        )

    async def _given_up(self, subscription: Resource, upto: int, after: Place) -> Found:
        if after.entry >= upto and after.position == END:
            return [], after
        return await asyncio.to_thread(
            given_up, self._history, subscription.namespace, subscription.name, after, upto
        )

    def _end(self, keys: Collection[Key]) -> None:
        for key in [*keys]:
            _, task = self._served.pop(key)
            self._noted.pop(key, None)
            task.cancel()

    # ---- progress in the Raft log ----

    async def note(self) -> None:
        """Write the progress of subscriptions, and their undelivered events, to the Raft log."""
        moved: list[Moved] = []
        reported: dict[Key, tuple[int, int]] = {}
        for subscription in self._store.view.resources("subscription"):
            progress = self._store.view.delivered(subscription.key)
            if progress is None:
                continue
            now = self._now(subscription.key, progress)
            deliveries = {
                key: served
                for key, (served, _) in self._served.items()
                if key.name == subscription.key
            }
            is_news = any(
                served.over != self._noted.get(key, 0) for key, served in deliveries.items()
            )
            if is_news or _matters(progress, now):
                moved.append(now)
                reported |= {
                    key: (served.over, len(served.lost)) for key, served in deliveries.items()
                }
        if not moved:
            return
        lost = [event for key in reported for event in self._served[key][0].lost]
        command = MoveSubscriptions(
            epoch=self._epoch(), moved=tuple(moved), undelivered=tuple(lost)
        )
        await self._store.propose(command, actor=self._node)
        for key, (over, count) in reported.items():
            served = self._served[key][0]
            self._noted[key] = over
            del served.lost[:count]
            served.settle()

    def _now(self, name: str, progress: Delivered) -> Moved:
        """Return a subscription's current delivery position and error."""
        position, redelivered, waits_since_us = (
            Place(progress.entry, progress.position),
            progress.again,
            0,
        )
        error = self._faults.get(name, "")
        for key, (delivery, _) in self._served.items():
            if key.name != name or key.turn != progress.turn:
                continue
            error = error or delivery.loop_error or delivery.fault
            if key.is_again:
                # The next leader resends a log entry that was only partly delivered.
                redelivered = delivery.done.entry - (delivery.done.position != END)
            else:
                position, waits_since_us = delivery.done, delivery.waits_since_us
        return Moved(
            name, progress.turn, *position, max(redelivered, progress.again), waits_since_us, error
        )


def _matters(recorded: Delivered, now: Moved) -> bool:
    """Return whether a subscription's progress has changed enough to write to the log.

    Writing every change would never end, because each write is itself a new log entry.
    """
    return (
        now.entry - recorded.entry >= NOTE_ENTRIES
        or now.again != recorded.again
        or now.fault != recorded.fault
        or now.waits_since_us != recorded.waits_since_us
    )
