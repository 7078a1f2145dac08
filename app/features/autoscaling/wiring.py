"""Creates the components that decide and apply worker counts."""

from __future__ import annotations

from app.features.autoscaling.applier import ScaleApplier
from app.features.autoscaling.decisions import ScaleDecider
from app.node.context import NodeContext


def decider(node: NodeContext) -> ScaleDecider:
    return ScaleDecider(node.view, node.history)


def applier(node: NodeContext) -> ScaleApplier:
    return ScaleApplier(
        node.view, node.get(decider), node.clock, make_worker=node.dispatch.create_worker
    )
