"""This cluster as one of several regions, while this node leads it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

import msgspec
import structlog

from app.fleet.calls import Dialer
from app.gate.refused import Refused
from app.operate.leader_calls import LeaderCalls
from app.regions.atlas import Atlas
from app.regions.links import Links
from engine.core.clock import Clock
from engine.core.errors import NotReady
from engine.core.supervisor import spawn
from engine.federation.members import Member, Membership
from engine.federation.peer import Beat, Peer
from engine.federation.register import Ballot, Register
from engine.model.resource import REGION, key_of
from engine.raft.store import Store, accepted
from engine.scheduler.regions import RegionTurns
from engine.state.messages.regions import NoteRegister

log = structlog.get_logger(__name__)

LOOK_S: Final = 1.0
CLAIM_S: Final = 0.002
ABSENT: Final = "no node leads here that takes part in regions; retry after a moment"


class Regions:
    """See the module.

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
        self._loop: asyncio.AbstractEventLoop | None = None

    # ---- while this node leads ----------------------------------------------------------------

    async def run(self) -> None:
        """Take part until cancelled."""
        view, self._loop = self._store.view, asyncio.get_running_loop()
        try:
            while True:
                name = view.whereabouts.region
                if not name:
                    await asyncio.sleep(LOOK_S)
                    continue
                task = spawn("region-peer", partial(self._run_peer, name), is_urgent=True)
                try:
                    while view.whereabouts.region == name:  # noqa: ASYNC110  # set in Raft's thread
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
            await peer.run()
        finally:
            self._turns.peer = None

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
        )

    # ---- what other regions ask ---------------------------------------------------------------

    async def take(self, what: str, said: Any, *, forward: bool = True) -> Any:
        """Answer another region, in any loop; `what` is beat, prepare or accept.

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
