"""Chaos fault that puts a node's machine under CPU load."""

from __future__ import annotations

import os

from app.operate.faults import Order, Seams, carries_out


@carries_out("cpu")
def use_up(node: Seams, order: Order, lasts_us: int) -> None:
    """Keep one process per CPU busy for the order's percentage of the time."""
    node.burden.give("cpu", order.percent, os.cpu_count() or 1, lasts_us)
