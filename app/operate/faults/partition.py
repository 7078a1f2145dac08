"""Chaos fault that cuts a node off from some or all other nodes."""

from __future__ import annotations

from app.operate.faults import Order, Seams, carries_out
from engine.raft.pysync.links import Disturbed


@carries_out("partition")
def cut(node: Seams, order: Order, lasts_us: int) -> None:
    """Cut the Raft connections to the order's peers.

    The REST API stays reachable, because orders arrive through it.
    """
    node.links.give(Disturbed(frozenset(order.peers)), lasts_us)
