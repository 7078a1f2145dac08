"""What people define besides jobs: every kind has the same routes, made of its declaration."""

from __future__ import annotations

from typing import Annotated, Final, NamedTuple

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import read_object
from app.api.deps import IfVersion, Key, actor_of, confirm_read, services_of
from app.api.merge import merged, until_it_holds
from app.api.problems import answer, fetched, invalid
from app.api.resources import find_resource, shown_resources
from app.api.routes.job_edits import Comment
from app.api.routing import ApiRouter, needs
from app.api.schemas.envelope import documents, takes, takes_part
from app.api.schemas.resources import shapes_of
from engine.model.job import Document
from engine.model.kinds import KINDS, Kind

ELSEWHERE: Final = frozenset({"create_key"})
"""What has a route of its own, in `keys.py`."""


def routes_of(kind: Kind) -> ApiRouter:
    """List, create, read, replace, patch and delete resources of a kind."""
    router = ApiRouter(
        prefix=f"/api/v1/{kind.plural}",
        needs=kind.asked("read"),
        tags=[kind.plural],
        dependencies=[Depends(confirm_read)],
    )
    request_shape, _, one_shape, list_shape = shapes_of(kind)
    path = "/{ref:jobref}"

    async def list_all(
        request: Request, namespace: Annotated[str | None, Query()] = None
    ) -> Response:
        services = services_of(request)
        resources = [
            one for one in services.view.resources(kind.name) if namespace in (None, one.namespace)
        ]
        found = await run_in_threadpool(shown_resources, services, kind, resources)
        return fetched(request, {kind.plural: found, "total": len(found)})

    @needs(kind.asked("create"))
    async def create(request: Request, key: Key, comment: Comment = "") -> Response:
        saved = await _save(request, kind, await read_object(request), Edit(key, 0, comment))
        place = "/".join(filter(None, (kind.plural, saved.get("namespace"), saved[kind.identity])))
        return answer(saved, 201, {"Location": f"/api/v1/{place}"})

    async def read(request: Request, ref: str) -> Response:
        services = services_of(request)
        resource = find_resource(services, kind, ref)
        (shown,) = await run_in_threadpool(shown_resources, services, kind, [resource])
        return fetched(request, shown, version=resource.version)

    @needs(kind.asked("update"))
    async def replace(
        request: Request, ref: str, key: Key, if_version: IfVersion, comment: Comment = ""
    ) -> Response:
        document = await read_object(request)
        return await _replace(request, kind, ref, document, Edit(key, if_version, comment))

    @needs(kind.asked("update"))
    async def patch(
        request: Request, ref: str, key: Key, if_version: IfVersion, comment: Comment = ""
    ) -> Response:
        changes = await read_object(request)

        async def attempted(attempt: str) -> Response:
            stored = find_resource(services_of(request), kind, ref)
            whole = merged(kind.document(stored), changes)
            edit = Edit(attempt, if_version or stored.version, comment)
            return await _replace(request, kind, ref, whole, edit)

        return await until_it_holds(attempted, key, if_version)

    @needs(kind.asked("delete"))
    async def delete(request: Request, ref: str, key: Key, comment: Comment = "") -> Response:
        services = services_of(request)
        resource = find_resource(services, kind, ref)
        (gone,) = await run_in_threadpool(shown_resources, services, kind, [resource])
        await services.gate.resources.delete(
            resource, actor=actor_of(request), request_id=key, comment=comment
        )
        return answer(gone | {"used_by": []})

    writes = (400, 404, 409, 503)
    for function, method, where, words, how in (
        (list_all, "GET", "", f"list_{kind.plural}", {"responses": documents(200, list_shape)}),
        (
            create,
            "POST",
            "",
            f"create_{kind.name}",
            {
                "responses": documents(201, one_shape, 400, 409, 503),
                "status_code": 201,
                "openapi_extra": takes(request_shape),
            },
        ),
        (read, "GET", path, f"read_{kind.name}", {"responses": documents(200, one_shape, 404)}),
        (
            replace,
            "PUT",
            path,
            f"update_{kind.name}",
            {
                "responses": documents(200, one_shape, *writes),
                "openapi_extra": takes(request_shape),
            },
        ),
        (
            patch,
            "PATCH",
            path,
            f"patch_{kind.name}",
            {
                "responses": documents(200, one_shape, *writes),
                "openapi_extra": takes_part(request_shape),
            },
        ),
        (
            delete,
            "DELETE",
            path,
            f"delete_{kind.name}",
            {"responses": documents(200, one_shape, 404, 409, 503)},
        ),
    ):
        if words in ELSEWHERE:
            continue
        title = words.replace("_", " ").capitalize()
        about = f"{title}. {kind.about}"
        router.add_api_route(
            where, function, methods=[method], name=words, summary=title, description=about, **how
        )
    return router


class Edit(NamedTuple):
    """The request's key, at which version it holds, and what is kept with it."""

    key: str
    if_version: int | None
    comment: str


async def _replace(
    request: Request, kind: Kind, ref: str, document: Document, edit: Edit
) -> Response:
    stored = find_resource(services_of(request), kind, ref)
    for field, value in ((kind.identity, stored.name), ("namespace", stored.namespace or None)):
        if document.get(field, value) != value:
            raise invalid(field, f"is not that of the path, {value}", "it keeps its place")
    whole = {**document, kind.identity: stored.name, "namespace": stored.namespace or "default"}
    return answer(await _save(request, kind, whole, edit))


async def _save(request: Request, kind: Kind, document: Document, edit: Edit) -> Document:
    services = services_of(request)
    saved = await services.gate.resources.save(
        kind,
        document,
        if_version=edit.if_version,
        actor=actor_of(request),
        # Without the digest of what was sent: the log would keep it beside the sealed secret.
        request_id=str(edit.key),
        comment=edit.comment,
    )
    (shown,) = await run_in_threadpool(shown_resources, services, kind, [saved])
    return shown


routers = [routes_of(kind) for kind in KINDS.values()]
