"""Transfers leadership to another node, on request or before the leader stops."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from app.node.leader_calls import LeaderClient
from app.writes.refused import Refused
from engine.raft.cluster_time import agree
from engine.raft.pysync.node import RaftNode
from engine.state.view import View

TRANSFER_TIMEOUT_S = 3.0
DRAIN_TIMEOUT_S = 0.5
"""Seconds that a stopping leader waits for attempts in flight, to avoid sending them twice."""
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

    async def transfer(self, to: str | None, *, forward: bool = True) -> None:
        """Transfer leadership to `to`, which is a node ID or a Raft address.

        Only the leader can start a transfer, so other nodes forward the request. See `NodeControl`.
        """
        if forward and not self._leader.is_here:
            await self._leader.request("POST", "/internal/transfer", {"to": to})
            return
        address = to
        for node in self._view.members():
            if node.node == to:
                address = node.raft_address
        for peer in self._raft.status().peers:
            if peer.address == address and not peer.is_voter:
                raise Refused("CONFLICT", f"{to} is still joining: it cannot become leader")
            offset_us = peer.clock_offset_us
            if peer.address == address and offset_us is not None and not agree(offset_us):
                message = f"the clock of {to} is {offset_us / 1e6:+.1f} s off the cluster's time"
                raise Refused("CONFLICT", f"{message}: it cannot become leader")
        await asyncio.to_thread(self._raft.transfer, address)

    async def before_stop(self, is_idle: Callable[[], bool]) -> None:
        """Transfer leadership before this node stops, briefly waiting for attempts in flight."""
        if not self._leads():
            return
        await _wait_until(is_idle, DRAIN_TIMEOUT_S)
        self._raft.transfer(None)
        await _wait_until(lambda: not self._leads(), TRANSFER_TIMEOUT_S)

    def _leads(self) -> bool:
        """Return whether this node is a healthy Raft leader with a connected peer."""
        status = self._raft.status()
        followed = any(peer.connected and peer.is_voter for peer in status.peers)
        return status.role == "leader" and followed and not self._raft.error


async def _wait_until(true: Callable[[], bool], seconds: float) -> None:
    """Wait until a condition is true, for at most `seconds`."""
    for _ in range(int(seconds / POLL_INTERVAL_S)):
        if true():
            return
        await asyncio.sleep(POLL_INTERVAL_S)
