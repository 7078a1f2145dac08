"""Delivers events to all subscriptions while this node leads; none waits for another."""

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
"""So often it looks whether subscriptions have changed, and has the log know how far they are."""
NOTE_ENTRIES: Final = 10_000
"""One that is given nothing says so often how far it has looked."""
PARTS_KEPT: Final = 16

Found = tuple[list[Happened], Place]


class Key(NamedTuple):
    """A subscription, and what of it changes how it is served."""

    name: str
    made: tuple[int, ...]
    turn: int
    is_again: bool


class Journal:
    """What happened, read once for all subscriptions that are as far."""

    def __init__(self, history: Readable):
        self._history = history
        self._parts: OrderedDict[Place, asyncio.Task[Found]] = OrderedDict()

    async def after(self, place: Place) -> Found:
        """The next events behind a place, and the place up to which they are all there."""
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
    """See the module.

    Args:
        node: this node's id, the actor of its proposals.
        history: this node's, which has the events.
        keyring: opens what signs them.
        epoch: under which this node leads.
        clock: of the log.
        make_worker: sends them.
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
        """Of how many events that are over the log knows."""
        self._faults: dict[str, str] = {}
        """Of subscriptions to which nothing can be sent."""

    async def run(self) -> None:
        """Deliver until cancelled."""
        try:
            while True:
                try:
                    await self._follow()
                    await self.note()
                except ChronosError as error:
                    log.warning("deliveries not noted, tried again", error=str(error))
                await asyncio.sleep(LOOK_S)
        finally:
            self._end([*self._served])
            await self._courier.close()

    async def _follow(self) -> None:
        """Serve what is new, and no more what was changed or is gone."""
        wanted = {}
        for one in self._store.view.resources("subscription"):
            known = self._store.view.delivered(one.key)
            if known is None or not self._store.view.is_active(one):
                continue
            made = (one.created_us, one.version, *self._connection(one))
            wanted[Key(one.key, made, known.turn, False)] = one, known
            if known.again < known.again_upto:
                wanted[Key(one.key, made, known.turn, True)] = one, known
        self._end(self._served.keys() - wanted.keys())
        for key in wanted.keys() - self._served.keys():
            with contained("subscription", key.name) as outcome:
                self._begin(key, *wanted[key])
            if outcome.error is not None:
                self._faults[key.name] = describe_error(outcome.error)

    def _connection(self, subscription: Resource) -> tuple[int, ...]:
        """Which edition of its connection there is."""
        server = next((ref for ref in subscription.refs if ref.startswith(CONNECTION)), "")
        known = self._store.view.resource(server) if server else None
        return (known.created_us, known.version) if known else ()

    def _begin(self, key: Key, one: Resource, known: Delivered) -> None:
        sealed = one.sealed.get("secret")
        self._faults.pop(one.key, None)
        try:
            secret = self._keyring.open(sealed, f"{one.key}.secret") if sealed else ""
            letters = Letters(one, self._store.view.resource, secret)
        except (ChronosError, ValueError) as error:
            self._faults[one.key] = str(error)
            return
        start, turn, read = Place(known.entry, known.position), str(known.turn), self._journal.after
        if key.is_again:
            start, turn = Place(known.again, END), f"{turn} again"
            read = partial(self._given_up, one, known.again_upto)
        delivery = Delivery(one, turn, start, read, letters, self._courier, self._store.view)
        self._served[key] = delivery, spawn("subscription-delivery", delivery.run, item=one.key)

    async def _given_up(self, one: Resource, upto: int, after: Place) -> Found:
        if after.entry >= upto and after.position == END:
            return [], after
        return await asyncio.to_thread(
            given_up, self._history, one.namespace, one.name, after, upto
        )

    def _end(self, keys: Collection[Key]) -> None:
        for key in [*keys]:
            _, task = self._served.pop(key)
            self._noted.pop(key, None)
            task.cancel()

    # ---- what the log knows ----------------------------------------------------------------------

    async def note(self) -> None:
        """Have the log know how far the subscriptions are, and which events were given up."""
        moved: list[Moved] = []
        told: dict[Key, tuple[int, int]] = {}
        for one in self._store.view.resources("subscription"):
            known = self._store.view.delivered(one.key)
            if known is None:
                continue
            now = self._now(one.key, known)
            own = {key: served for key, (served, _) in self._served.items() if key.name == one.key}
            is_news = any(served.over != self._noted.get(key, 0) for key, served in own.items())
            if is_news or _matters(known, now):
                moved.append(now)
                told |= {key: (served.over, len(served.lost)) for key, served in own.items()}
        if not moved:
            return
        lost = [event for key in told for event in self._served[key][0].lost]
        command = MoveSubscriptions(
            epoch=self._epoch(), moved=tuple(moved), undelivered=tuple(lost)
        )
        await self._store.propose(command, actor=self._node)
        for key, (over, count) in told.items():
            served = self._served[key][0]
            self._noted[key] = over
            del served.lost[:count]
            served.settle()

    def _now(self, name: str, known: Delivered) -> Moved:
        """How far a subscription is."""
        place, again, waits_since_us = Place(known.entry, known.position), known.again, 0
        fault = self._faults.get(name, "")
        for key, (delivery, _) in self._served.items():
            if key.name != name or key.turn != known.turn:
                continue
            fault = fault or delivery.loop_error or delivery.fault
            if key.is_again:
                # What is left of an entry is sent again by the next leader.
                again = delivery.done.entry - (delivery.done.position != END)
            else:
                place, waits_since_us = delivery.done, delivery.waits_since_us
        return Moved(name, known.turn, *place, max(again, known.again), waits_since_us, fault)


def _matters(known: Delivered, now: Moved) -> bool:
    """Whether the log should know; else its entries would be news themselves, for ever."""
    return (
        now.entry - known.entry >= NOTE_ENTRIES
        or now.again != known.again
        or now.fault != known.fault
        or now.waits_since_us != known.waits_since_us
    )
