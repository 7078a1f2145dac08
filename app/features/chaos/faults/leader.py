"""Chaos fault that transfers leadership to another node."""

from __future__ import annotations

from app.features.chaos.faults import FaultHooks, FaultOrder, fault_handler


@fault_handler("leader")
def hand_over(node: FaultHooks, _order: FaultOrder, lasts_us: int) -> None:
    """Transfer leadership to another node once, as an upgrade does."""
    if lasts_us:
        node.hand_over()
