"""Provides the data for cost calculations, limited to what the caller may see."""

from __future__ import annotations

from starlette.requests import Request

from app.api.deps import services_of
from app.features.costs.breakdown import CostSource, node_cost_source
from app.node.api_services import create_services
from app.node.services import Services


def seen_by(request: Request, namespace: str = "") -> CostSource:
    """Return the runs that the caller may see, with the rates, which apply to everyone."""
    return cost_source(services_of(request))._replace(namespace=namespace)


def cost_source(services: Services) -> CostSource:
    unscoped = services.context.get(create_services)
    everything = node_cost_source(unscoped.view, unscoped.history)
    if services.view is unscoped.view:
        return everything
    return everything._replace(view=services.view, history=services.history, is_unrestricted=False)
