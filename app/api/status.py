"""The `/-/status` routes of resource kinds. A feature supplies only its status documents."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, cast

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.envelope import errors
from app.api.problems import Reply, fetched
from app.api.resources import find_resource
from app.api.routing import ApiRouter
from app.node.services import Services
from engine.model.kinds import KINDS
from engine.model.resource import Resource

type Statuses[D] = Callable[[Request, Sequence[Resource]], Awaitable[list[D]]]
"""Returns the status document of each resource. It may query the leader first."""


def each[D](document: Callable[[Services, Resource], D]) -> Statuses[D]:
    """Build each resource's status in a thread, from what the caller may see on this node."""
    return lambda request, resources: run_in_threadpool(
        lambda: [document(services_of(request), resource) for resource in resources]
    )


class StatusRouter(ApiRouter):
    """The routes under a resource kind's path. A status route is described by its model."""

    def __init__(self, kind: str, *, needs: str):
        self._kind = KINDS[kind]
        plural, dependencies = self._kind.plural, [Depends(confirm_read)]
        prefix = f"/api/v1/{plural}"
        super().__init__(prefix=prefix, needs=needs, tags=[plural], dependencies=dependencies)

    def add_status_list[D](
        self, model: type[D], statuses: Statuses[Any]
    ) -> Callable[[Request], Awaitable[D]]:
        """Add the API route that lists the statuses of a resource kind; return its data builder."""

        async def document(request: Request) -> D:
            items = await statuses(request, services_of(request).view.resources(self._kind.name))
            return cast(D, {self._kind.plural: items, "total": len(items)})

        async def handler(request: Request) -> Reply[D]:
            return fetched(request, await document(request))

        self._add("/-/status", handler, model, name=f"list_{self._kind.name}_states")
        return document

    def add_status[D](self, model: type[D], statuses: Statuses[D]) -> None:
        """Add the API operation `KIND_status`, which shows the status of one resource."""

        async def handler(request: Request, ref: str) -> Reply[D]:
            resource = find_resource(services_of(request), self._kind, ref)
            return fetched(request, (await statuses(request, [resource]))[0])

        name = f"{self._kind.name}_status"
        self._add("/{ref:jobref}/-/status", handler, model, name=name, responses=errors(404))

    def _add(self, path: str, handler: Callable[..., Any], model: type, **options: Any) -> None:
        handler.__annotations__["return"] = cast(Any, Reply)[model]
        description = (model.__doc__ or "").replace("The ", "Show the ", 1)
        self.get(path, description=description, **options)(handler)
