"""Leader task through which this cluster takes part in a group of regions."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import msgspec
import structlog

from app.config.sections import DispatcherSettings
from app.features.regions.links import RegionClient
from app.features.regions.locator import JobLocator
from app.node.leader_calls import LeaderClient
from app.node.remote_clusters import ClusterConnector
from app.writes.refused import Refused
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import Clock
from engine.core.errors import ChronosError, NotReady
from engine.core.supervisor import spawn
from engine.core.waiting import wait_for_next_poll
from engine.federation.members import Member, Membership
from engine.federation.peer import Beat, Peer
from engine.federation.register import Ballot, Register
from engine.model.resource import REGION, key_of
from engine.raft.store import Store, accepted
from engine.scheduler.regions import RegionRouter
from engine.state.messages.regions import ClearHandoffs, NoteRegister

if TYPE_CHECKING:
    from engine.scheduler.handoffs import HandoffService

log = structlog.get_logger(__name__)

POLL_INTERVAL_S: Final = 1.0
START_S: Final = 0.2
CLAIM_S: Final = 0.002
NO_LEADER_MESSAGE: Final = (
    "this region has no leader that takes part in region membership; retry after a moment"
)


class Regions:
    """Agrees with other regions on which are up, hands jobs over, and serves their requests.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        store: the replicated store, with the regions and their agreed membership.
        turns: the object that the scheduler asks which jobs may run in this region.
        dialer: opens connections to the other regions' APIs.
        leader: forwards requests to the leader.
        leads: returns whether this node is certainly the leader.
        epoch: returns the epoch of this node's leadership.
        is_claiming: returns whether the scheduler is about to start runs.
        clock: the cluster clock.
        load: returns this cluster's load, in percent.
        settings: the dispatcher settings, which limit what this node may run and read.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        turns: RegionRouter,
        dialer: ClusterConnector,
        leader: LeaderClient,
        *,
        leads: Callable[[], bool],
        epoch: Callable[[], int],
        is_claiming: Callable[[], bool],
        clock: Clock,
        load: Callable[[], int],
        settings: DispatcherSettings,
    ):
        self._node = node
        self._store = store
        self._turns = turns
        self.locator = JobLocator(store.view)
        self._links = RegionClient(store.view, dialer)
        self._leader = leader
        self._leads = leads
        self._epoch = epoch
        self._is_claiming = is_claiming
        self._clock = clock
        self._load = load
        self._settings = settings
        self._loop: asyncio.AbstractEventLoop | None = None

    # ---- while this node leads ----------------------------------------------------------------

    async def run(self) -> None:
        """Take part in the region membership protocol, until cancelled."""
        view, self._loop = self._store.view, asyncio.get_running_loop()
        try:
            while True:
                name = view.locator.region
                if not name:
                    await self._clear_handoffs()
                    await wait_for_next_poll(POLL_INTERVAL_S)
                    continue
                task = spawn("region-peer", partial(self._run_peer, name), is_urgent=True)
                try:
                    while view.locator.region == name:
                        await self._clear_handoffs()
                        await wait_for_next_poll(POLL_INTERVAL_S)
                finally:
                    task.cancel()
                    await asyncio.gather(task, return_exceptions=True)
        finally:
            await self._links.close()

    async def _run_peer(self, name: str) -> None:
        """Run this region's side of the protocol by which regions agree on their membership.

        It is rebuilt from the Raft log each time, so a restart inherits no half-updated state.
        """
        self._turns.peer = peer = self._peer(name)
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._hand_off(peer))
                tasks.create_task(self._links.watch_releases(self._known_regions))
                await peer.run()
        finally:
            self._turns.peer = None

    async def _hand_off(self, peer: Peer) -> None:
        """Run the service that hands jobs over between regions, whenever all regions support it."""
        while True:
            if self._store.view.locator.hands_off:
                self._turns.handoffs = self._turns.handoffs or self._handoff_service()
                await self._turns.handoffs.run(peer)
            await asyncio.sleep(START_S)

    def _handoff_service(self) -> HandoffService:
        from app.features.regions.readiness import Readiness
        from engine.scheduler.handoffs import HandoffService

        return HandoffService(
            self._node,
            self._store,
            self._clock,
            epoch=self._epoch,
            fetch=self._links.reports,
            problem=Readiness(self._store.view, self._settings).problem,
        )

    async def _clear_handoffs(self) -> None:
        """Delete obsolete records of job handoffs between regions, which would block their jobs."""
        view = self._store.view
        if view.replicated.has_handoffs and not view.locator.hands_off:
            with suppress(ChronosError):  # retried in the next iteration
                await self._store.propose(ClearHandoffs(epoch=self._epoch()), actor=self._node)

    def _peer(self, name: str) -> Peer:
        return Peer(
            name,
            self._store.view.register,
            keep=self._save_register,
            others=self._links,
            own_member=self._own_member,
            known_regions=self._known_regions,
            clock_us=self._clock.monotonic_us,
            on_change=self._turns.on_change,
        )

    async def _save_register(self, register: Register) -> None:
        command = NoteRegister(epoch=self._epoch(), register=register)
        before = self._store.view.register.value
        if not accepted(await self._store.propose(command, actor=self._node)):
            raise NotReady("this node is no longer the leader")
        # Wait for runs claimed under the previous membership; other regions continue after them.
        while self._is_claiming():  # noqa: ASYNC110  # it ends within milliseconds
            await asyncio.sleep(CLAIM_S)
        if register.value != before:
            states = {member.name: member.state for member in register.value.members}
            log.info("region membership changed", regions=states)

    def _known_regions(self) -> list[str]:
        regions = self._store.view.resources(REGION)
        return [region.name for region in regions if region.body.get("connection")]

    def _own_member(self) -> Member:
        """Return this region's current membership entry, including its load."""
        view = self._store.view
        name = view.locator.region
        resource = view.resource(key_of(REGION, "", name))
        body = resource.body if resource else {}
        fields = {field: body[field] for field in Member.__struct_fields__ if field in body}
        fields["name"] = name
        through_us, behind = self._turns.decided_until()
        return Member(
            **fields,
            load=self._load(),
            through_us=through_us,
            behind=behind,
            hands_off=True,
        )

    # ---- requests from other regions ----

    async def take(self, operation: str, payload: Any, *, forward: bool = True) -> Any:
        """Handle another region's request, from any event loop.

        `operation` is beat, prepare, accept or reports.

        Raises:
            NotReady: no leader responds, or its Raft log cannot be written.
            Refused: the calling region is not declared in this one.
        """
        if forward and not self._leader.is_here:
            request = {"what": operation, "said": payload}
            return await self._leader.request("POST", "/internal/regions", request)
        if self._loop is None:
            raise NotReady(NO_LEADER_MESSAGE)
        future = asyncio.run_coroutine_threadsafe(
            self._handle_request(operation, payload), self._loop
        )
        return await asyncio.wrap_future(future)

    async def _handle_request(self, operation: str, payload: Any) -> Any:
        peer = self._turns.peer
        if peer is None or not self._leads():
            raise NotReady(NO_LEADER_MESSAGE)
        response: Any
        if operation == "beat":
            beat = msgspec.convert(payload, Beat)
            self._require_known_region(peer, beat.about.name)
            response = peer.handle_heartbeat(beat)
        elif operation == "prepare":
            ballot = msgspec.convert(payload, Ballot)
            self._require_known_region(peer, ballot.region)
            response = await peer.promise(ballot)
        elif operation == "reports":
            response = self._turns.handoffs and self._turns.handoffs.page(payload)
            if response is None:
                raise NotReady(
                    "this region cannot hand off jobs to other regions yet; retry after a moment"
                )
        else:
            response = await peer.accept(*msgspec.convert(payload, tuple[Ballot, Membership]))
        if not self._leads():
            raise NotReady("this node is no longer the leader")
        return msgspec.to_builtins(response)

    def _require_known_region(self, peer: Peer, name: str) -> None:
        """Refuse a request from a region that has not been declared in this one, or is too old."""
        if refusal := self._links.refusals.get(name):
            raise Refused("CONFLICT", refusal)
        if name not in self._known_regions():
            message = f"{peer.name} does not know the region {name}; declare it there too"
            raise Refused("NOT_FOUND", message)

    # ---- requests from users ----

    @property
    def peer(self) -> Peer | None:
        """This region's participant in the membership protocol. None unless this is the leader."""
        return self._turns.peer

    def alarms(self) -> list[Alarm]:
        """Return an alarm for each region whose release is too old."""
        refusals = self._links.refusals.copy()  # this runs in another thread
        return [Alarm(AlarmCode.REGION_OUTDATED, why, name) for name, why in refusals.items()]

    async def membership_status(self, *, forward: bool = True) -> Mapping[str, Any]:
        """Return the leader's view of the other regions: silence, last heartbeat and errors."""
        if forward and not self._leader.is_here:
            status: Mapping[str, Any] = await self._leader.request("GET", "/internal/regions")
            return status
        peer = self._turns.peer
        if peer is None:
            return {"holds": True, "silent_us": {}, "said": {}, "faults": {}}
        names = {
            *self._known_regions(),
            *(member.name for member in peer.register.value.members),
        } - {peer.name}
        heartbeats = {name: peer.last_reported(name) for name in names}
        return {
            "holds": peer.holds,
            "silent_us": {name: peer.silence_us(name) for name in names},
            "said": {
                name: msgspec.to_builtins(heartbeat)
                for name, heartbeat in heartbeats.items()
                if heartbeat
            },
            "faults": dict(peer.errors),
        }
