"""Looks at the clusters of the fleet, while this node leads.

Each has a task of its own, so that none that is slow or dead delays another.
"""

from __future__ import annotations

import asyncio
import random
from collections.abc import Iterable
from typing import Final

import structlog

from app.fleet.calls import Dialer
from app.fleet.keeper import Keeper
from app.fleet.looks import look
from app.fleet.pushes import fingerprint
from app.fleet.states import AILING, UNREACHABLE, ClusterState, FleetStates
from app.operate.tended import Tended
from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.model.resource import CLUSTER, CONNECTION, Resource
from engine.raft.store import Store
from engine.state.messages.callers import NoteUses

log = structlog.get_logger(__name__)

TEND_S: Final = 1.0
"""So often it looks whether clusters or connections have changed."""
PACE_S: Final = 15.0
"""So often it looks at a cluster."""
LOOK_S: Final = 15.0
"""So long that may take."""
KEEP_S: Final = 120.0
"""So long it may take what it lacks of its baselines."""
AGAIN_S: Final = 4.0
"""The first wait after a failure; each further one is twice as long, up to `AGAIN_S_MAX`."""
AGAIN_S_MAX: Final = 60.0
AT_ONCE: Final = 100
SEEN_US: Final = 300 * SECOND_US
"""So often the log is told when clusters answered last."""
UNHEALTHY_US: Final = 60 * SECOND_US
"""How often the log is told that a cluster is still not healthy."""


class Observer:
    """See the module.

    Args:
        node: this node's id, the actor of its notes.
        store: the log, which knows the clusters, and keeps since when each does how.
        states: what it finds.
        dialer: opens their APIs.
        keeper: gives them what they lack.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        states: FleetStates,
        dialer: Dialer,
        keeper: Keeper,
    ):
        self._node = node
        self._store = store
        self._states = states
        self._dialer = dialer
        self._keeper = keeper
        self._at_once = asyncio.Semaphore(AT_ONCE)
        self._watched = Tended("fleet-poller", store.view, self._watch)

    async def run(self) -> None:
        """Look until cancelled."""
        try:
            while True:
                await self._keeper.convert_old_pushes()
                clusters = self._store.view.resources(CLUSTER)
                if await self._watched.follow((one, one.body["connection"]) for one in clusters):
                    self._states.keep({one.name for one in clusters})
                await self._note(clusters)
                await asyncio.sleep(TEND_S)
        finally:
            await self._watched.end()
            self._states.forget()

    async def _note(self, clusters: Iterable[Resource]) -> None:
        """Record for the next leader when each cluster last responded, and when its proof began.

        While a cluster is not healthy, the earliest start of its proof moves on with the time.
        """
        view, used, now = self._store.view, dict[str, Instant](), self._states.clock.now_us()
        for one in clusters:
            state = self._states.known.get(one.name)
            if state is None:
                continue
            server = f"{CONNECTION}/{one.body['connection']}"
            seen_us = state.seen_us - (view.last_use(server) or 0)
            if seen_us > (0 if state.state == UNREACHABLE else SEEN_US):
                used[server] = state.seen_us
            noted_us = view.last_use(one.key) or 0
            if state.well_us > noted_us:
                used[one.key] = state.well_us
            elif state.state in (AILING, UNREACHABLE) and now - noted_us > UNHEALTHY_US:
                used[one.key] = now
        if used:
            try:
                await self._store.propose(NoteUses(used=used), actor=self._node)
            except ChronosError as error:
                log.info("the state of the fleet is not noted yet", reason=str(error))

    async def _watch(self, one: Resource) -> None:
        """Look at a cluster again and again."""
        view, failures = self._store.view, 0
        seen_us = view.last_use(f"{CONNECTION}/{one.body['connection']}") or 0
        known = ClusterState(seen_us, view.last_use(one.key) or 0)
        self._states.known.setdefault(one.name, known)
        while True:
            try:
                dialed = fingerprint(view, one)
                async with await self._dialer.calls(one) as calls:
                    while True:
                        async with self._at_once, asyncio.timeout(LOOK_S):
                            found = await look(calls)
                        self._states.answered(one.name, found)
                        failures = 0
                        async with asyncio.timeout(KEEP_S):
                            await self._keeper.keep(one.key, dialed, calls)
                        await asyncio.sleep(_about(PACE_S))
            except TimeoutError:
                fault = f"no answer within {LOOK_S:g} s"
            except Exception as error:  # whatever it answered, the others go on
                fault = str(error) or type(error).__name__
            self._states.failed(one.name, fault)
            await asyncio.sleep(_about(min(AGAIN_S * 2.0**failures, AGAIN_S_MAX)))
            failures += 1


def _about(seconds: float) -> float:
    """A little less, so that clusters are not all asked at once."""
    return seconds * random.uniform(0.8, 1.0)  # noqa: S311  # no secret
