"""This cluster as one of several regions, while this node leads it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import msgspec
import structlog

from app.fleet.calls import Dialer
from app.gate.refused import Refused
from app.operate.leader_calls import LeaderCalls
from app.regions.atlas import Atlas
from app.regions.links import Links
from app.settings.sections import DispatcherSettings
from engine.core.clock import Clock
from engine.core.errors import ChronosError, NotReady
from engine.core.supervisor import spawn
from engine.federation.members import Member, Membership
from engine.federation.peer import Beat, Peer
from engine.federation.register import Ballot, Register
from engine.model.resource import REGION, key_of
from engine.raft.store import Store, accepted
from engine.scheduler.regions import RegionTurns
from engine.state.messages.regions import ChangeHandoffs, ClearHandoffs, NoteRegister

if TYPE_CHECKING:
    from engine.scheduler.handoffs import HandoffService

log = structlog.get_logger(__name__)

LOOK_S: Final = 1.0
START_S: Final = 0.2
CLAIM_S: Final = 0.002
ABSENT: Final = "no node leads here that takes part in regions; retry after a moment"


class Regions:
    """Runs the membership protocol and the handoffs of jobs, and responds to other regions.

    Args:
        node: this node's id, the actor of what it keeps.
        store: the log, which knows the regions and what they agreed on.
        turns: the scheduler's, which asks what may run here.
        dialer: opens the APIs of the others.
        leader: asks the node that leads.
        leads: whether this node does, for sure.
        epoch: under which.
        is_claiming: whether its scheduler is about to begin runs.
        clock: the cluster's time.
        load: how busy this cluster is, in percent.
        settings: what this node may run and read.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        turns: RegionTurns,
        dialer: Dialer,
        leader: LeaderCalls,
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
        self.atlas = Atlas(store.view)
        self._links = Links(store.view, dialer)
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
        """Take part until cancelled."""
        view, self._loop = self._store.view, asyncio.get_running_loop()
        try:
            while True:
                name = view.whereabouts.region
                if not name:
                    await self._clear_handoffs()
                    await asyncio.sleep(LOOK_S)
                    continue
                task = spawn("region-peer", partial(self._run_peer, name), is_urgent=True)
                try:
                    while view.whereabouts.region == name:
                        await self._clear_handoffs()
                        await asyncio.sleep(LOOK_S)
                finally:
                    task.cancel()
                    await asyncio.gather(task, return_exceptions=True)
        finally:
            await self._links.close()

    async def _run_peer(self, name: str) -> None:
        """Run a new peer, built from the log, so that a restart inherits no half-updated state."""
        self._turns.peer = peer = self._peer(name)
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._hand_off(peer))
                await peer.run()
        finally:
            self._turns.peer = None

    async def _hand_off(self, peer: Peer) -> None:
        """Run the handoff service whenever all regions support it."""
        while True:
            if self._store.view.whereabouts.hands_off:
                self._turns.handoffs = self._turns.handoffs or self._handoff_service()
                await self._turns.handoffs.run(peer)
            await asyncio.sleep(START_S)

    def _handoff_service(self) -> HandoffService:
        from app.regions.readiness import Readiness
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
        """Delete assignments that no longer apply, which would keep their jobs from running."""
        view = self._store.view
        if view.replicated.has_handoffs and not view.whereabouts.hands_off:
            with suppress(ChronosError):  # it is tried again at the next look
                await self._store.propose(ClearHandoffs(epoch=self._epoch()), actor=self._node)

    def _peer(self, name: str) -> Peer:
        return Peer(
            name,
            self._store.view.register,
            keep=self._keep,
            others=self._links,
            about=self._about,
            knows=self._knows,
            clock_us=self._clock.monotonic_us,
            on_change=self._turns.on_change,
        )

    async def _keep(self, register: Register) -> None:
        command = NoteRegister(epoch=self._epoch(), register=register)
        before = self._store.view.register.value
        if not accepted(await self._store.propose(command, actor=self._node)):
            raise NotReady("this node leads no more")
        # By what was agreed before; others go on behind that.
        while self._is_claiming():  # noqa: ASYNC110  # it ends within milliseconds
            await asyncio.sleep(CLAIM_S)
        if register.value != before:
            states = {one.name: one.state for one in register.value.members}
            log.info("the regions agreed", regions=states)

    def _knows(self) -> list[str]:
        regions = self._store.view.resources(REGION)
        return [one.name for one in regions if one.body.get("connection")]

    def _about(self) -> Member:
        """This region as it is now."""
        view = self._store.view
        name = view.whereabouts.region
        own = view.resource(key_of(REGION, "", name))
        said = own.body if own else {}
        known = {field: said[field] for field in Member.__struct_fields__ if field in said}
        through_us, behind = self._turns.decided()
        return Member(
            **known | {"name": name},
            load=self._load(),
            through_us=through_us,
            behind=behind,
            hands_off=view.level() >= ChangeHandoffs.LEVEL,
        )

    # ---- what other regions ask ---------------------------------------------------------------

    async def take(self, what: str, said: Any, *, forward: bool = True) -> Any:
        """Answer another region, in any loop; `what` is beat, prepare, accept or reports.

        Raises:
            NotReady: no leader answers, or its log does not.
            Refused: it knows no such region.
        """
        if forward and not self._leader.is_here:
            asked = {"what": what, "said": said}
            return await self._leader.ask("POST", "/internal/regions", asked)
        if self._loop is None:
            raise NotReady(ABSENT)
        found = asyncio.run_coroutine_threadsafe(self._answer(what, said), self._loop)
        return await asyncio.wrap_future(found)

    async def _answer(self, what: str, said: Any) -> Any:
        peer = self._turns.peer
        if peer is None or not self._leads():
            raise NotReady(ABSENT)
        answer: Any
        if what == "beat":
            beat = msgspec.convert(said, Beat)
            self._check(peer, beat.about.name)
            answer = peer.answer(beat)
        elif what == "prepare":
            ballot = msgspec.convert(said, Ballot)
            self._check(peer, ballot.region)
            answer = await peer.promise(ballot)
        elif what == "reports":
            answer = self._turns.handoffs and self._turns.handoffs.page(said)
            if answer is None:
                raise NotReady("this region does not hand off jobs yet; retry after a moment")
        else:
            answer = await peer.accept(*msgspec.convert(said, tuple[Ballot, Membership]))
        if not self._leads():
            raise NotReady("this node leads no more")
        return msgspec.to_builtins(answer)

    def _check(self, peer: Peer, name: str) -> None:
        """Let only regions pass that people told this one of."""
        if name not in self._knows():
            said = f"{peer.name} knows no region {name}; declare it there, too"
            raise Refused("NOT_FOUND", said)

    # ---- what people ask ----------------------------------------------------------------------

    @property
    def peer(self) -> Peer | None:
        """This region's part in the membership, on the node that leads."""
        return self._turns.peer

    async def told(self, *, forward: bool = True) -> Mapping[str, Any]:
        """How the regions are, as the leader knows it."""
        if forward and not self._leader.is_here:
            found: Mapping[str, Any] = await self._leader.ask("GET", "/internal/regions")
            return found
        peer = self._turns.peer
        if peer is None:
            return {"holds": True, "silent_us": {}, "said": {}, "faults": {}}
        names = {*self._knows(), *(one.name for one in peer.register.value.members)} - {peer.name}
        said = {name: peer.said(name) for name in names}
        return {
            "holds": peer.holds,
            "silent_us": {name: peer.silence_us(name) for name in names},
            "said": {name: msgspec.to_builtins(one) for name, one in said.items() if one},
            "faults": dict(peer.faults),
        }
