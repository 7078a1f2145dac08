"""Provides the data for cost calculations, limited to what the caller may see."""

from __future__ import annotations

from starlette.requests import Request

from app.api.deps import node_services, services_of
from app.features.costs.breakdown import CostSource, node_cost_source


def seen_by(request: Request, namespace: str = "") -> CostSource:
    """Return the runs that the caller may see, with the rates, which apply to everyone."""
    services, unscoped = services_of(request), node_services(request)
    everything = node_cost_source(unscoped.view, unscoped.history)._replace(namespace=namespace)
    if services is unscoped:
        return everything
    return everything._replace(view=services.view, history=services.history, is_unrestricted=False)
