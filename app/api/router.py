"""Routes requests, and imports the routes of a feature at the first request for them.

There are about 600 routes, and matching a request against all of them takes a millisecond. They
are therefore indexed by the fixed prefix of their paths.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable, Iterable, Iterator
from functools import cache, cached_property, partial
from typing import Any, Final, NamedTuple

from fastapi import APIRouter
from starlette.routing import BaseRoute
from starlette.types import Receive, Scope, Send

from app.api.problems import Refusal
from app.feature import Feature, Routes

API: Final = "/api/"


class LazyRouter:
    """A router that is built at the first request under a path prefix.

    Use it for generated routes, whose prefixes a feature's declaration cannot list. FastAPI takes
    about a millisecond to build a route.
    """

    def __init__(self, under: tuple[str, ...], build: Callable[[], APIRouter]):
        self.under = under
        self._build = build

    @cached_property
    def routes(self) -> list[BaseRoute]:
        return self._build().routes


class PendingRoutes(NamedTuple):
    """Declared routes that have not been imported yet, and the paths that they may serve.

    Each has a lock of its own, so that a slow import delays only the requests that need it.
    """

    under: tuple[str, ...]
    feature: Feature
    load: Callable[[], list[BaseRoute] | None]
    lock: asyncio.Lock

    def may_serve(self, path: str) -> bool:
        return path_pattern(self.under).match(path) is not None


class FeatureRouter:
    """ASGI router for the routes that features declare.

    Args:
        router: the application's router. Routes are added to it as they are imported.
        declared: the routes to serve.
    """

    def __init__(self, router: APIRouter, declared: Iterable[tuple[Feature, Routes]]):
        self._router = router
        self._pending: list[PendingRoutes] = []
        self._failed: list[PendingRoutes] = []
        for feature, routes in declared:
            if routes.under:
                self._defer(routes.under, feature, partial(_import_routes, feature, routes.ref))
                continue
            with feature.isolate(f"routes {routes.ref}"):
                self._add_or_defer(feature, feature.resolve(routes.ref))
        self._index()

    def _add_or_defer(self, feature: Feature, target: Any) -> None:
        routes: list[BaseRoute] = []
        for item in target if isinstance(target, list) else [target]:
            if isinstance(item, LazyRouter):
                self._defer(item.under, feature, partial(getattr, item, "routes"))
            else:
                routes += flatten(item)
        self._router.routes.extend(routes)

    def _defer(
        self, under: tuple[str, ...], feature: Feature, load: Callable[[], list[BaseRoute] | None]
    ) -> None:
        self._pending.append(PendingRoutes(tuple(under), feature, load, asyncio.Lock()))

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            await self._router.app(scope, receive, send)
            return
        path = scope["path"]
        prefix = route_prefix(path)
        for pending in self._pending_by_prefix.get(prefix) or self._pending_by_prefix[""]:
            if pending.may_serve(path):
                await self._load(pending)
        router = self._by_prefix.get(prefix) or self._by_prefix[""]
        await router(scope, receive, send)

    def load_all(self) -> None:
        """Import all routes now."""
        for pending in [*self._pending]:
            self._add(pending, pending.load())
        self._index()

    async def _load(self, pending: PendingRoutes) -> None:
        """Import routes, in a thread so that other requests go on."""
        async with pending.lock:
            if pending in self._pending:
                self._add(pending, await asyncio.to_thread(pending.load))
                self._index()

    def _add(self, pending: PendingRoutes, routes: list[BaseRoute] | None) -> None:
        if routes is None:
            self._failed.append(pending)
        else:
            self._router.routes.extend(routes)
        self._pending.remove(pending)

    async def _no_route(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Respond with 404, or with 500 if routes that failed to load might have matched."""
        for failed in self._failed:
            if scope["type"] == "http" and failed.may_serve(scope["path"]):
                message = f"the routes of feature {failed.feature.package} could not be loaded"
                raise Refusal("STORE_ERROR", f"{message}; see the node's log for details")
        await self._router.not_found(scope, receive, send)

    def _index(self) -> None:
        self._router.routes.sort(key=precedence)
        groups = _by_prefix(
            (route, {route_prefix(getattr(route, "path", ""))}) for route in self._router.routes
        )
        self._by_prefix = {
            prefix: APIRouter(redirect_slashes=False, routes=routes, default=self._no_route)
            for prefix, routes in groups.items()
        }
        self._pending_by_prefix = _by_prefix(
            (pending, {_common_prefix(under) for under in pending.under})
            for pending in self._pending
        )


def _by_prefix[T](items: Iterable[tuple[T, set[str]]]) -> dict[str, list[T]]:
    """Group items by their prefixes, in order. One with the prefix "" is in every group."""
    groups: dict[str, list[T]] = {"": []}
    for item, prefixes in items:
        for prefix in groups if "" in prefixes else prefixes:
            groups.setdefault(prefix, [*groups[""]]).append(item)
    return groups


def _common_prefix(under: str) -> str:
    """Return the `route_prefix` of all paths under a declared prefix, or "" if it varies.

    >>> [_common_prefix(under) for under in ("/api/v1/jobs/*/canary", "/api/v1/*/-", "/api", "/in")]
    ['/api/v1/jobs', '', '', '/in']
    """
    prefix = route_prefix(f"{under}/*")
    return "" if "*" in prefix else prefix


def _import_routes(feature: Feature, ref: str) -> list[BaseRoute] | None:
    """Return the routes at an import path, or None if a plugin's routes failed to load."""
    with feature.isolate(f"routes {ref}"):
        return list(flatten(feature.resolve(ref)))
    return None


def flatten(routes: Any) -> Iterator[BaseRoute]:
    """Yield the routes of a router, a route, or a sequence of either.

    This avoids `include_router`, with which FastAPI would build every route a second time.
    """
    if isinstance(routes, BaseRoute):
        yield routes
    else:
        for item in getattr(routes, "routes", routes):
            yield from flatten(item)


def precedence(route: BaseRoute) -> tuple[int, list[bool], str]:
    """Sort key that puts specific routes first, whatever the order in which they were imported.

    A job is named as `namespace/name`, so `/jobs/{ref}` would also match `/jobs/{ref}/versions`.
    The route with more fixed segments wins; among equals, the one whose fixed segments come first.
    """
    path = getattr(route, "path", "")
    is_parameter = ["{" in segment for segment in path.split("/")]
    return -is_parameter.count(False), is_parameter, path


@cache
def path_pattern(prefixes: tuple[str, ...]) -> re.Pattern[str]:
    """Return a pattern for the paths at or below these prefixes, in which `*` matches any text.

    >>> pattern = path_pattern(("/api/v1/jobs/*/canary",))
    >>> [bool(pattern.match(f"/api/v1/jobs/a/b/{rest}")) for rest in ("canary/next", "canaryx")]
    [True, False]
    """
    alternatives = "|".join(re.escape(prefix).replace(r"\*", ".*") for prefix in prefixes)
    return re.compile(rf"(?:{alternatives})(?:/|$)", re.DOTALL)


def route_prefix(path: str) -> str:
    """Return a URL path's prefix for the route index, or "" if it contains a parameter.

    >>> route_prefix("/api/v1/jobs/{ref:jobref}/next"), route_prefix("/{key}")
    ('/api/v1/jobs', '')
    """
    depth = 4 if path.startswith(API) else 2
    prefix = "/".join(path.split("/", depth)[:depth])
    return "" if "{" in prefix else prefix
