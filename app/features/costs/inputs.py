"""Provides the data for cost calculations, limited to what the caller may see."""

from __future__ import annotations

from starlette.requests import Request

from app.api.deps import services_of
from app.features.costs.breakdown import CostSource, node_cost_source
from app.node.context import NodeContext
from app.node.services import Services
from engine.history.readable import Readable
from engine.state.view import View


def seen_by(request: Request, namespace: str = "") -> CostSource:
    """Return the runs that the caller may see, with the rates, which apply to everyone."""
    return cost_source(services_of(request))._replace(namespace=namespace)


def cost_source(services: Services) -> CostSource:
    return scoped_cost_source(services.context, services.view, services.history)


def scoped_cost_source(node: NodeContext, view: View, history: Readable) -> CostSource:
    """Return the runs of a caller's view and history, with all of the node's rates."""
    everything = node_cost_source(node.view, node.history)
    return everything._replace(view=view, history=history, is_unrestricted=view is node.view)
