"""Chaos fault that delays messages between nodes."""

from __future__ import annotations

from app.operate.faults import Order, Seams, carries_out
from engine.core.clock import SECOND_US
from engine.raft.pysync.links import Disturbed


@carries_out("latency")
def hold_back(node: Seams, order: Order, lasts_us: int) -> None:
    """Delay messages to and from the order's peers by its delay, in each direction."""
    node.links.give(Disturbed(frozenset(order.peers), order.delay_us / SECOND_US), lasts_us)
