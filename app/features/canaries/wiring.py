"""Creates the background task that advances and ends canaries."""

from __future__ import annotations

from app.features.canaries.controller import CanaryController
from app.node.context import NodeContext


def controller(node: NodeContext) -> CanaryController:
    return CanaryController(node.id, node.store, node.history, node.clock)
