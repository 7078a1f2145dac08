"""Provides the data for cost calculations, limited to what the caller may see."""

from __future__ import annotations

from starlette.requests import Request

from app.api.deps import node_services, services_of
from app.workbench.costs import Seen, seen_by_node


def seen_by(request: Request) -> Seen:
    """Return the runs that the caller may see, with the rates, which apply to everyone."""
    services, unscoped = services_of(request), node_services(request)
    everything = seen_by_node(unscoped.view, unscoped.history)
    if services is unscoped:
        return everything
    return everything._replace(view=services.view, history=services.history, is_whole=False)
