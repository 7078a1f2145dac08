"""Sends fault injection requests to nodes, and checks which nodes the cluster can spare."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import structlog
from msgspec import convert, structs, to_builtins

from app.features.chaos.fault_injector import NodeFaultInjector
from app.features.chaos.faults import Effects, FaultOrder
from app.node.leader_calls import call_node
from app.node.peers import Peers
from app.writes.refused import Refused
from engine.core.clock import SECOND_US, Clock
from engine.core.durations import parse_duration
from engine.core.lazy_imports import httpx
from engine.model.faults import FAULTS
from engine.model.kinds.experiment import FOLLOWER, LEADER, ExperimentSpec
from engine.raft.pysync.node import RaftNode
from engine.state.messages.cluster import NodeRegistered
from engine.state.view import View

log = structlog.get_logger(__name__)

TIMEOUT_S: Final = 1.0


class FaultCoordinator:
    """Injects the node faults of chaos experiments across the cluster.

    Args:
        node: this node's ID.
        injector: this node's own fault injector, which is called directly.
        raft: this node's Raft instance, which knows the connected peers.
        view: the cluster state, with the registered nodes.
        tokens: the tokens to try when authenticating to a peer.
        peers: provides the URLs of the other nodes' REST APIs.
        clock: the cluster clock.
    """

    def __init__(
        self,
        node: str,
        injector: NodeFaultInjector,
        *,
        raft: RaftNode,
        view: View,
        tokens: Sequence[str],
        peers: Peers,
        clock: Clock,
    ):
        self._node = node
        self._injector = injector
        self._raft = raft
        self._view = view
        self._tokens = tokens
        self._peers = peers
        self._clock = clock
        self._active_orders: dict[str, FaultOrder] = {}
        """The active fault order of each node, which has to be ended later."""

    def chosen(self, spec: ExperimentSpec) -> str:
        """Return the node that a chaos experiment targets, or "" if there is no such node.

        If any follower will do, the choice varies from one execution of the experiment to the next.
        """
        if LEADER in (spec.node, spec.fault):
            return self._node
        names = [member.node for member in self._view.members()]
        if spec.node != FOLLOWER:
            return spec.node if spec.node in names else ""
        followers = sorted({*names} - {self._node})
        return followers[self._clock.now_us() // SECOND_US % len(followers)] if followers else ""

    def has_majority_without(self, node: str) -> bool:
        """Return whether a majority of the nodes stays connected without the given node."""
        peers = self._raft.status().peers
        connected = {peer.address for peer in peers if peer.connected}
        without = {member.raft_address for member in self._view.members() if member.node == node}
        remaining = len(connected - without) + (node != self._node)
        return remaining > (len(peers) + 1) // 2

    def peers_of(self, node: str, spec: ExperimentSpec) -> list[NodeRegistered]:
        """Return the nodes whose connections to `node` a chaos experiment's fault affects."""
        return [
            member
            for member in self._view.members()
            if member.node != node and (not spec.peers or member.node in spec.peers)
        ]

    async def inject(self, experiment: str, node: str, spec: ExperimentSpec) -> str:
        """Inject a fault into a node for a few more seconds. Return the error, or ""."""
        order = FaultOrder(
            experiment=experiment,
            fault=spec.fault,
            given_us=self._clock.now_us(),
            peers=tuple(peer.raft_address for peer in self.peers_of(node, spec)),
            percent=spec.percent,
            delay_us=parse_duration(spec.delay or "0s"),
        )
        if not FAULTS[spec.fault].once:
            self._active_orders[node] = order
        return await self._send(node, order)

    async def take_back(self, keep: str = "") -> None:
        """End the injected faults on all nodes immediately, except on the node `keep`."""
        for node in [*self._active_orders.keys() - {keep}]:
            order = self._active_orders.pop(node)
            await self._send(node, structs.replace(order, ends=True))

    async def effects(self, node: str) -> Effects | None:
        """Return what a node has observed of injected faults, or None if it does not respond."""
        if node == self._node:
            return self._injector.effects()
        try:
            return convert(await self._call_node(node, "GET"), Effects)
        except httpx.HTTPError, Refused:
            return None

    async def _send(self, node: str, order: FaultOrder) -> str:
        """Ask a node to inject a fault. Return the reason if it certainly did not."""
        try:
            if node == self._node:
                self._injector.apply_order(order)
            else:
                await self._call_node(node, "POST", to_builtins(order))
        except httpx.ConnectError:
            return f"{node} is not reachable"
        except httpx.HTTPStatusError as error:
            return f"{node} responded with HTTP {error.response.status_code}"
        except httpx.HTTPError as error:  # it may have arrived, which its effects will show
            log.warning(
                "node did not confirm a fault injection request", node=node, error=repr(error)
            )
        except (Refused, OSError) as error:
            return f"{node}: {error}"
        return ""

    async def _call_node(self, node: str, method: str, document: Any = None) -> Any:
        urls = [self._peers.url(member) for member in self._view.members() if member.node == node]
        if not urls:
            raise Refused("CONFLICT", "it is not a member of the cluster")
        path = "/internal/faults"
        return await call_node(urls[0], self._tokens, method, path, document, within_s=TIMEOUT_S)
