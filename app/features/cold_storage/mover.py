"""Task on each node that maintains cold storage, periodically and after a change to it."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final

import duckdb
import msgspec
import structlog

from app.features.backups.locations import LocationResolver
from app.features.backups.ownership import Claimant
from app.features.backups.storage import Storage
from app.features.cold_storage.depot import Depot
from engine.core.clock import DAY_US, SECOND_US, Clock, rfc3339
from engine.core.containment import describe_error, report_item_failure, report_item_success
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError, NotReady
from engine.core.ids import Instant
from engine.core.waiting import wait_for_next_poll
from engine.dispatch.egress import Egress
from engine.history.retention.cold_cache import DAYS
from engine.history.retention.policy import ClockStability
from engine.history.store import History
from engine.model.kinds.depot import DepotSpec
from engine.model.resource import CONNECTION, DEPOT, Resource
from engine.raft.membership import Membership
from engine.state.view import View

log = structlog.get_logger(__name__)

NO_END: Final = "9999-12-31"
POLL_INTERVAL_S: Final = 5.0
MAINTENANCE_INTERVAL_US: Final = 300 * SECOND_US


class ColdStorageManager:
    """Moves old history to every cold storage location, and maintains the data there.

    Args:
        node: this node's ID.
        leads: returns whether this node is the leader.
        membership: returns the cluster's identity.
        clock: the cluster's clock.
        egress: opens the connections that `depot` resources refer to.
        folder: where this node stores files in transit.
        allowed: the only local folders in which cold storage may be located.
        move_files: moves the logs and results from before a time to a location. It blocks.
        move_early: moves newer results to a location while the disk is short. It blocks.
        rewrite: applies the recent erasures and redactions to a location's history. It blocks.
    """

    def __init__(
        self,
        node: str,
        view: View,
        history: History,
        *,
        leads: Callable[[], bool],
        membership: Callable[[], Membership],
        clock: Clock,
        egress: Egress,
        folder: Path,
        allowed: Sequence[Path],
        move_files: Callable[[Storage, Instant], None] = lambda _storage, _until: None,
        move_early: Callable[[Storage], None] = lambda _storage: None,
        rewrite: Callable[[Depot], None] = lambda _depot: None,
    ):
        self._move_files, self._move_early = move_files, move_early
        self._writable: dict[str, Storage] = {}
        """The locations that this cluster owned, and could write to, at their last maintenance."""
        self._rewrite = rewrite
        self._view = view
        self._history = history
        self._leads = leads
        self._membership = membership
        self._clock = clock
        self._locations = LocationResolver(node, egress, allowed)
        self._folder = folder
        self._settled = ClockStability(history.data_dir / "depots.json")
        self._depots: dict[str, Depot] = {}
        self._ends: dict[str, str] = {}
        """The first day in each location that is not part of this cluster's past."""
        self._ended = threading.Event()
        history.cold_storage.fetch = self._fetch

    async def run(self) -> None:
        """Maintain the cold storage locations until the task is cancelled."""
        last_config: tuple[object, ...] = ()
        looked_us = 0
        self._ended.clear()
        try:
            while True:
                resources = self._view.resources(DEPOT)
                config = (
                    self._leads(),
                    self._history.is_standby(),
                    self._membership().cluster_id,
                    self._view.resources("retention"),
                    [redaction.index for redaction in self._view.redactions()],
                    *((resource, self._connection(resource)) for resource in resources),
                )
                now = self._clock.monotonic_us()
                if config != last_config or (
                    resources and now - looked_us >= MAINTENANCE_INTERVAL_US
                ):
                    last_config, looked_us = config, now
                    await self.move_due_history()
                if self._writable:
                    await asyncio.to_thread(self.make_room)
                await wait_for_next_poll(POLL_INTERVAL_S)
        finally:
            self._ended.set()

    def _connection(self, resource: Resource) -> Resource | None:
        return self._view.resource(f"{CONNECTION}/{resource.body.get('connection', '')}")

    async def move_due_history(self) -> None:
        """Move the history that is due to each cold storage location, and record any errors."""
        resources, errors = self._view.resources(DEPOT), self._history.cold_storage.errors
        for name in self._depots.keys() - {resource.name for resource in resources}:
            del self._depots[name]
            self._writable.pop(name, None)
            errors.pop(name, None)
        for resource in resources:
            try:
                await self._maintain(resource)
                errors.pop(resource.name, None)
                report_item_success("cold storage", resource.name)
            except (ChronosError, OSError, duckdb.Error, msgspec.MsgspecError) as error:
                log.warning(
                    "moving attempts to cold storage failed", depot=resource.name, error=str(error)
                )
                errors[resource.name] = str(error) or type(error).__name__
            except Exception as error:
                report_item_failure("cold storage", resource.name, error)
                errors[resource.name] = describe_error(error)

    async def _maintain(self, resource: Resource) -> None:
        spec = DepotSpec.model_construct(None, **resource.body)
        location = await self._locations.find(spec)
        self._folder.mkdir(parents=True, exist_ok=True)
        cluster, days = self._membership(), self._history.cold_storage.days().values()
        pieces = [piece.name for day in days for piece in day.pieces]
        own_files = pieces or (f"{DAYS}/{day.day}" for day in days)
        claimant = Claimant.of(cluster, self._history.data_dir, resource, own_files)
        storage = await asyncio.to_thread(Storage, location, self._folder, claimant)
        depot = self._depots.get(resource.name) or Depot(
            resource.name,
            self._history,
            leads=self._leads,
            clock=self._clock,
            settled=self._settled,
            ended=self._ended,
        )
        depot.storage = storage
        self._depots[resource.name] = depot
        # From the day of a restore on, the two clusters have different attempts.
        diverged_us = await asyncio.to_thread(storage.diverged_us)
        end = self._ends[resource.name] = rfc3339(diverged_us)[:10] if diverged_us else NO_END
        names = (entry.name for entry in self._view.resources(DEPOT))
        preferred = {name for name in names if self._ends.get(name, NO_END) >= end}
        await asyncio.to_thread(depot.load_manifests, preferred, before=end)
        if spec.enabled and not self._history.is_standby():
            await asyncio.to_thread(storage.claim if self._leads() else storage.check_owner)
            self._writable[resource.name] = storage
            now = self._clock.now_us()
            until_us = now - now % DAY_US - parse_duration(spec.after)
            await asyncio.to_thread(depot.move, until_us)
            await asyncio.to_thread(self._rewrite, depot)
            await asyncio.to_thread(depot.apply_retention)
            await asyncio.to_thread(depot.shrink_local_window)
            await asyncio.to_thread(depot.delete_orphans)
            await asyncio.to_thread(self._move_files, storage, until_us)
        else:
            self._writable.pop(resource.name, None)

    def make_room(self) -> None:
        """Move results early if the disk is short. It blocks, and is safe in any thread."""
        for name, storage in [*self._writable.items()]:
            try:
                self._move_early(storage)
            except (ChronosError, OSError) as error:
                log.warning("moving results to cold storage failed", depot=name, error=str(error))
                self._history.cold_storage.errors[name] = str(error)
                self._writable.pop(name, None)  # so that no run waits for it again

    def _fetch(self, depot: str, name: str, path: Path) -> None:
        """Download a file from a cold storage location. Safe to call from any thread."""
        if (storage := self._depots.get(depot)) is None:
            raise NotReady(f"{name} is in the cold storage {depot}, which this node cannot reach")
        storage.fetch(name, path)
