"""Indexes routes by their fixed path prefix, so that a request is matched against few.

There are about 600 routes, and matching a request against all of them takes a millisecond.
"""

from __future__ import annotations

from typing import Final

from fastapi import APIRouter
from starlette.routing import BaseRoute
from starlette.types import Receive, Scope, Send

API: Final = "/api/"


class IndexedRouter:
    """ASGI router that tries, in order, only the routes that share a request's path prefix.

    Args:
        router: the router with all routes. None may be added later.
    """

    def __init__(self, router: APIRouter):
        self._router_app = router.app
        groups: dict[str, list[BaseRoute]] = {"": []}
        for route in router.routes:
            if prefix := route_prefix(getattr(route, "path", "")):
                groups.setdefault(prefix, [*groups[""]]).append(route)
            else:  # it can match a path with any prefix
                for group in groups.values():
                    group.append(route)
        self._by_prefix = {
            prefix: APIRouter(redirect_slashes=False, routes=routes)
            for prefix, routes in groups.items()
        }

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Dispatch a request as the full router would."""
        if scope["type"] == "lifespan":
            await self._router_app(scope, receive, send)
            return
        router = self._by_prefix.get(route_prefix(scope["path"])) or self._by_prefix[""]
        await router(scope, receive, send)


def route_prefix(path: str) -> str:
    """Return the prefix by which a path is indexed, or "" if it contains a parameter.

    >>> route_prefix("/api/v1/jobs/{ref:jobref}/next"), route_prefix("/health"), route_prefix("/{key}")
    ('/api/v1/jobs', '/health', '')
    """
    depth = 4 if path.startswith(API) else 2
    prefix = "/".join(path.split("/", depth)[:depth])
    return "" if "{" in prefix else prefix
