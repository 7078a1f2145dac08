"""Looks after the depots, on each node: now and then, and when somebody edits one."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final

import duckdb
import msgspec
import structlog

from app.backups.places import Places
from app.backups.storage import Storage
from app.depots.depot import Depot
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import describe_error, report_item_failure, report_item_success
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError, NotReady
from engine.dispatch.egress import Egress
from engine.history.retention import DAY_US, Settled
from engine.history.store import History
from engine.model.kinds.depot import DepotSpec
from engine.model.resource import CONNECTION, DEPOT, Resource
from engine.state.view import View

log = structlog.get_logger(__name__)

LOOK_S: Final = 5.0
AGAIN_US: Final = 300 * SECOND_US


class Depots:
    """See the module.

    Args:
        node: this node's id.
        leads: whether this node is the leader.
        clock: the cluster's time.
        egress: opens the connections that depots name.
        folder: where this node keeps what is on its way.
        allowed: folders of this machine in which depots may be, and nowhere else.
    """

    def __init__(
        self,
        node: str,
        view: View,
        history: History,
        *,
        leads: Callable[[], bool],
        clock: Clock,
        egress: Egress,
        folder: Path,
        allowed: Sequence[Path],
    ):
        self._view = view
        self._history = history
        self._leads = leads
        self._clock = clock
        self._places = Places(node, egress, allowed)
        self._folder = folder
        self._settled = Settled(history.data_dir / "depots.json")
        self._depots: dict[str, Depot] = {}
        self._ended = threading.Event()
        history.elsewhere.fetch = self._fetch

    async def run(self) -> None:
        """Look until cancelled."""
        seen: tuple[object, ...] = ()
        looked_us = 0
        self._ended.clear()
        try:
            while True:
                found = self._view.resources(DEPOT)
                known = (self._leads(), *((one, self._connection(one)) for one in found))
                now = self._clock.monotonic_us()
                if known != seen or (found and now - looked_us >= AGAIN_US):
                    seen, looked_us = known, now
                    await self.look()
                await asyncio.sleep(LOOK_S)
        finally:
            self._ended.set()

    def _connection(self, one: Resource) -> Resource | None:
        return self._view.resource(f"{CONNECTION}/{one.body.get('connection', '')}")

    async def look(self) -> None:
        """Move what is due."""
        found, faults = self._view.resources(DEPOT), self._history.elsewhere.faults
        for name in self._depots.keys() - {one.name for one in found}:
            del self._depots[name]
            faults.pop(name, None)
        for one in found:
            try:
                await self._tend(one)
                faults.pop(one.name, None)
                report_item_success("cold storage", one.name)
            except (ChronosError, OSError, duckdb.Error, msgspec.MsgspecError) as error:
                log.warning("attempts do not move", depot=one.name, error=str(error))
                faults[one.name] = str(error) or type(error).__name__
            except Exception as error:
                report_item_failure("cold storage", one.name, error)
                faults[one.name] = describe_error(error)

    async def _tend(self, one: Resource) -> None:
        spec = DepotSpec.model_construct(None, **one.body)
        place = await self._places.find(spec)
        self._folder.mkdir(parents=True, exist_ok=True)
        storage = await asyncio.to_thread(Storage, place, self._folder)
        depot = self._depots.get(one.name) or Depot(
            one.name,
            self._history,
            leads=self._leads,
            clock=self._clock,
            settled=self._settled,
            ended=self._ended,
        )
        depot.storage = storage
        self._depots[one.name] = depot
        await asyncio.to_thread(depot.learn, {one.name for one in self._view.resources(DEPOT)})
        if spec.enabled:
            now = self._clock.now_us()
            await asyncio.to_thread(depot.move, now - now % DAY_US - parse_duration(spec.after))
            await asyncio.to_thread(depot.erase, self._view.erased())
            await asyncio.to_thread(depot.thin)
            await asyncio.to_thread(depot.tidy)

    def _fetch(self, depot: str, name: str, path: Path) -> None:
        """Copy a file of a depot; called in any thread."""
        if (found := self._depots.get(depot)) is None:
            raise NotReady(f"{name} is in the depot {depot}, which this node does not reach")
        found.fetch(name, path)
