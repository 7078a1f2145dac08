"""Routes by the part of their paths that is fixed, so that a request is compared with few of them.

There are some 600, and to compare a request with all of them takes a millisecond.
"""

from __future__ import annotations

from typing import Final

from fastapi import APIRouter
from starlette.routing import BaseRoute
from starlette.types import Receive, Scope, Send

API: Final = "/api/"


class Indexed:
    """Asks the routes that a path can belong to, in their order.

    Args:
        router: has all routes; none is added later.
    """

    def __init__(self, router: APIRouter):
        self._whole = router.app
        groups: dict[str, list[BaseRoute]] = {"": []}
        for route in router.routes:
            if prefix := place_of(getattr(route, "path", "")):
                groups.setdefault(prefix, [*groups[""]]).append(route)
            else:  # it can match a path with any prefix
                for group in groups.values():
                    group.append(route)
        self._by_place = {
            prefix: APIRouter(redirect_slashes=False, routes=routes)
            for prefix, routes in groups.items()
        }

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer as the router would."""
        if scope["type"] == "lifespan":
            await self._whole(scope, receive, send)
            return
        found = self._by_place.get(place_of(scope["path"])) or self._by_place[""]
        await found(scope, receive, send)


def place_of(path: str) -> str:
    """The part by which routes are found; empty where a parameter is in it.

    >>> place_of("/api/v1/jobs/{ref:jobref}/next"), place_of("/health"), place_of("/{key}")
    ('/api/v1/jobs', '/health', '')
    """
    depth = 4 if path.startswith(API) else 2
    place = "/".join(path.split("/", depth)[:depth])
    return "" if "{" in place else place
