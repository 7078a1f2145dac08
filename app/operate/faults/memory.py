"""Chaos fault that puts a node's machine under memory pressure."""

from __future__ import annotations

from app.operate.faults import Order, Seams, carries_out


@carries_out("memory")
def use_up(node: Seams, order: Order, lasts_us: int) -> None:
    """Allocate the order's percentage of free memory, but never what other processes need."""
    node.burden.give("memory", order.percent, 1, lasts_us)
