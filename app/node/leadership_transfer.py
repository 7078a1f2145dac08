"""Transfers leadership to another node, on request or before the leader stops."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from app.node.leader_calls import LeaderClient
from app.writes.refused import Refused
from engine.model.runs.execution import EXTERNAL_EPOCH, Execution, Status
from engine.raft.cluster_time import agree
from engine.raft.membership import THIRD_NODE
from engine.raft.pysync.node import RaftNode
from engine.state.node_leases import is_on_node
from engine.state.view import View

TRANSFER_TIMEOUT_S = 3.0
POLL_INTERVAL_S = 0.02


class LeadershipTransfer:
    """Transfers the leadership of this node, or asks the current leader to transfer it.

    Args:
        raft: this node's Raft instance.
        view: the cluster state, with the other nodes.
        leader: forwards the request if this node is not the leader.
    """

    def __init__(self, raft: RaftNode, view: View, leader: LeaderClient):
        self._raft = raft
        self._view = view
        self._leader = leader

    def live_peers(self) -> list[str]:
        """Return the nodes that may still finish their attempts, because their link is open.

        A crash closes it, and a pause does not. This never waits, which would delay a failover.
        """
        live = {peer.address for peer in self._raft.status().peers if peer.connected}
        return [node.node for node in self._view.members() if node.raft_address in live]

    async def transfer(self, to: str | None, *, forward: bool = True) -> None:
        """Transfer leadership to `to`, which is a node ID or a Raft address.

        Only the leader can start a transfer, so other nodes forward the request. See `NodeControl`.
        """
        if forward and not self._leader.is_here:
            await self._leader.request("POST", "/internal/transfer", {"to": to})
            return
        members = {member.name: member.address for member in self._raft.membership.members}
        addresses = members | {node.node: node.raft_address for node in self._view.members()}
        address, peers = addresses.get(to or "", to), self._raft.status().peers
        if address not in (None, *addresses.values(), *(peer.address for peer in peers)):
            raise Refused("CONFLICT", f"{to} has not joined yet: it cannot become leader")
        for peer in peers:
            if peer.address == address and not peer.is_voter:
                remedy = f"; {THIRD_NODE}" if peer.awaits_third else ""
                raise Refused("CONFLICT", f"{to} is still joining: it cannot become leader{remedy}")
            offset_us = peer.clock_offset_us
            if peer.address == address and offset_us is not None and not agree(offset_us):
                message = f"the clock of {to} is {offset_us / 1e6:+.1f} s off the cluster's time"
                raise Refused("CONFLICT", f"{message}: it cannot become leader")
        await asyncio.to_thread(self._raft.transfer, address)

    async def before_stop(self) -> None:
        """Transfer leadership before this node stops."""
        if not self._leads():
            return
        self._raft.transfer(None)
        await _wait_until(lambda: not self._leads(), TRANSFER_TIMEOUT_S)

    async def wait_for_recovery(self, node: str, is_idle: Callable[[], bool]) -> None:
        """Wait until the next leader has leased this node's running attempts to it."""

        def is_recovered() -> bool:
            return is_idle() or all(run.lease for run in running_on(self._view, node))

        if self._raft.status().role != "leader":
            await _wait_until(is_recovered, TRANSFER_TIMEOUT_S)

    def _leads(self) -> bool:
        """Return whether this node is a healthy Raft leader with a connected peer."""
        status = self._raft.status()
        followed = any(peer.connected and peer.is_voter for peer in status.peers)
        return status.role == "leader" and followed and not self._raft.error


def running_on(view: View, node: str) -> list[Execution]:
    """Return the runs whose attempts the Raft log shows as running on a node."""
    return [
        run
        for run in view.open_executions()
        if run.node == node
        and run.status is Status.RUNNING
        and (run.epoch != EXTERNAL_EPOCH or ((job := view.sent_by(run)) and is_on_node(run, job)))
    ]


async def _wait_until(true: Callable[[], bool], seconds: float) -> None:
    """Wait until a condition is true, for at most `seconds`."""
    for _ in range(int(seconds / POLL_INTERVAL_S)):
        if true():
            return
        await asyncio.sleep(POLL_INTERVAL_S)
