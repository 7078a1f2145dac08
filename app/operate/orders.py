"""Gives nodes their faults while this node leads, and knows which nodes the cluster can spare."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import httpx
import structlog
from msgspec import convert, structs, to_builtins

from app.gate.refused import Refused
from app.operate.disturbed import DisturbedNode
from app.operate.faults import Effects, Order
from app.operate.leader_calls import ask_node
from app.peers import Peers
from engine.core.clock import SECOND_US, Clock
from engine.core.durations import parse_duration
from engine.model.faults import FAULTS
from engine.model.kinds.experiment import FOLLOWER, LEADER, ExperimentSpec
from engine.raft.pysync.node import RaftNode
from engine.state.messages.cluster import NodeRegistered
from engine.state.view import View

log = structlog.get_logger(__name__)

ANSWER_S: Final = 1.0


class Orders:
    """See the module.

    Args:
        node: this node's id.
        disturbed: this node, which needs no call.
        raft: this node's, which knows who is there.
        view: where the nodes are known.
        tokens: what nodes of this cluster show each other, one of them.
        peers: know where the REST APIs of the others are.
        clock: the cluster's time.
    """

    def __init__(
        self,
        node: str,
        disturbed: DisturbedNode,
        *,
        raft: RaftNode,
        view: View,
        tokens: Sequence[str],
        peers: Peers,
        clock: Clock,
    ):
        self._node = node
        self._disturbed = disturbed
        self._raft = raft
        self._view = view
        self._tokens = tokens
        self._peers = peers
        self._clock = clock
        self._given: dict[str, Order] = {}
        """By node: what has to be taken back."""

    def chosen(self, spec: ExperimentSpec) -> str:
        """The node that an experiment is for, another each time where any will do; "" for none."""
        if LEADER in (spec.node, spec.fault):
            return self._node
        names = [one.node for one in self._members()]
        if spec.node != FOLLOWER:
            return spec.node if spec.node in names else ""
        others = sorted({*names} - {self._node})
        return others[self._clock.now_us() // SECOND_US % len(others)] if others else ""

    def spares(self, node: str) -> bool:
        """Whether a majority is there without a node."""
        peers = self._raft.status().peers
        there = {peer.address for peer in peers if peer.connected}
        without = {one.raft_address for one in self._members() if one.node == node}
        left = len(there - without) + (node != self._node)
        return left > (len(peers) + 1) // 2

    def peers_of(self, node: str, spec: ExperimentSpec) -> list[NodeRegistered]:
        """The nodes on whose links to that one a fault acts."""
        return [
            one
            for one in self._members()
            if one.node != node and (not spec.peers or one.node in spec.peers)
        ]

    async def give(self, experiment: str, node: str, spec: ExperimentSpec) -> str:
        """Inject a fault into a node for some more seconds. Return the reason if that failed."""
        order = Order(
            experiment=experiment,
            fault=spec.fault,
            given_us=self._clock.now_us(),
            peers=tuple(one.raft_address for one in self.peers_of(node, spec)),
            percent=spec.percent,
            delay_us=parse_duration(spec.delay or "0s"),
        )
        if not FAULTS[spec.fault].once:
            self._given[node] = order
        return await self._send(node, order)

    async def take_back(self, keep: str = "") -> None:
        """End at once what was given to nodes, but for the one to `keep`."""
        for node in [*self._given.keys() - {keep}]:
            order = self._given.pop(node)
            await self._send(node, structs.replace(order, ends=True))

    async def effects(self, node: str) -> Effects | None:
        """What a node has observed of its faults; None if it does not respond.

        Raises:
            Refused: its release does not report that.
        """
        if node == self._node:
            return self._disturbed.effects()
        try:
            return convert(await self._ask(node, "GET"), Effects)
        except httpx.HTTPStatusError as error:
            if error.response.status_code == httpx.codes.METHOD_NOT_ALLOWED:
                message = f"{node} runs a release that does not report the effects of faults"
                raise Refused("CONFLICT", message) from None
        except (httpx.HTTPError, Refused):
            pass
        return None

    async def _send(self, node: str, order: Order) -> str:
        """Send an order. Return the reason if it certainly was not carried out."""
        try:
            if node == self._node:
                self._disturbed.obey(order)
            else:
                await self._ask(node, "POST", to_builtins(order))
        except httpx.ConnectError:
            return f"{node} is not reachable"
        except httpx.HTTPStatusError as error:
            return f"{node} responded with HTTP {error.response.status_code}"
        except httpx.HTTPError as error:  # it may have arrived, which its effects will show
            log.warning("a node did not confirm its fault", node=node, error=repr(error))
        except (Refused, OSError) as error:
            return f"{node}: {error}"
        return ""

    async def _ask(self, node: str, method: str, document: Any = None) -> Any:
        urls = [self._peers.url(one) for one in self._members() if one.node == node]
        if not urls:
            raise Refused("CONFLICT", "it is not a member of the cluster")
        path = "/internal/faults"
        return await ask_node(urls[0], self._tokens, method, path, document, within_s=ANSWER_S)

    def _members(self) -> list[NodeRegistered]:
        """The nodes of this cluster, as they are reached; not those that are gone."""
        status = self._raft.status()
        here = {peer.address for peer in status.peers} | {self._raft.config.address}
        return [one for one in self._view.nodes() if one.raft_address in here]
