"""Chaos fault that transfers leadership to another node."""

from __future__ import annotations

from app.operate.faults import Order, Seams, carries_out


@carries_out("leader")
def hand_over(node: Seams, _order: Order, lasts_us: int) -> None:
    """Transfer leadership to another node once, as an upgrade does."""
    if lasts_us:
        node.hand_over()
