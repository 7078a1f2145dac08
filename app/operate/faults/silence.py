"""Chaos fault that makes a node unresponsive, as if it hung or lost its network."""

from __future__ import annotations

from app.operate.faults import Order, Seams, carries_out
from engine.raft.pysync.links import Disturbed


@carries_out("silence")
def be_silent(node: Seams, order: Order, lasts_us: int) -> None:
    """Stop responding to other nodes and to API callers, whose requests wait until the end."""
    node.links.give(Disturbed(frozenset(order.peers)), lasts_us)
    node.silence.give(True, lasts_us)
