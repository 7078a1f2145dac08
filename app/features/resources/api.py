"""CRUD routes for resources (everything that users define other than jobs).

Every resource kind gets the same routes, generated from its declaration.
"""

from __future__ import annotations

from functools import partial
from typing import Annotated, Final, NamedTuple

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import Comment, IfVersion, Key, actor_of, confirm_read, services_of
from app.api.envelope import documents, json_body, patch_body
from app.api.merge import merged, retry_on_version_conflict
from app.api.problems import Reply, answer, fetched, invalid
from app.api.resource_schemas import shapes_of
from app.api.resources import find_resource, resource_responses
from app.api.router import LazyRouter
from app.api.routing import ApiRouter, needs
from engine.core import limits
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS, Kind

CUSTOM_OPERATIONS: Final = frozenset(
    {
        "create_key",
        "list_queries",
        *(f"{verb}_query" for verb in ("create", "read", "update", "patch", "delete")),
    }
)
"""Operations that are not generated, because they have a handwritten route."""


def routes_of(kind: Kind) -> ApiRouter:
    """Build the routes to list, create, read, replace, patch and delete a resource kind."""
    router = ApiRouter(
        prefix=f"/api/v1/{kind.plural}",
        needs=kind.route_permission("read"),
        tags=[kind.plural],
        dependencies=[Depends(confirm_read)],
    )
    request_shape, _, one_shape, list_shape = shapes_of(kind)
    path = "/{ref:jobref}"

    async def list_all(
        request: Request, namespace: Annotated[str | None, Query()] = None
    ) -> Reply[Document]:
        services = services_of(request)
        resources = [
            resource
            for resource in services.view.resources(kind.name)
            if namespace in (None, resource.namespace)
        ]
        listed = await run_in_threadpool(resource_responses, services, kind, resources)
        return fetched(request, {kind.plural: listed, "total": len(listed)})

    @needs(kind.route_permission("create"))
    @accepts(limits.BULK_BODY)
    async def create(request: Request, key: Key, comment: Comment = "") -> Reply[Document]:
        saved = await _save(request, kind, await read_object(request), Edit(key, 0, comment))
        location = "/".join(
            filter(None, (kind.plural, saved.get("namespace"), saved[kind.identity]))
        )
        return answer(saved, 201, {"Location": f"/api/v1/{location}"})

    async def read(request: Request, ref: str) -> Reply[Document]:
        services = services_of(request)
        resource = find_resource(services, kind, ref)
        (document,) = await run_in_threadpool(resource_responses, services, kind, [resource])
        return fetched(request, document, version=resource.version)

    @needs(kind.route_permission("update"))
    @accepts(limits.BULK_BODY)
    async def replace(
        request: Request, ref: str, key: Key, if_version: IfVersion, comment: Comment = ""
    ) -> Reply[Document]:
        document = await read_object(request)
        return await _replace(request, kind, ref, document, Edit(key, if_version, comment))

    @needs(kind.route_permission("update"))
    @accepts(limits.BULK_BODY)
    async def patch(
        request: Request, ref: str, key: Key, if_version: IfVersion, comment: Comment = ""
    ) -> Reply[Document]:
        changes = await read_object(request)

        async def attempted(attempt: str) -> Reply[Document]:
            stored = find_resource(services_of(request), kind, ref)
            patched = merged(kind.document(stored), changes)
            if kind.name == "rule":  # omitting this field keeps its value, and null resets it
                patched.pop("namespaces", None)
                patched |= {name: changes[name] for name in changes.keys() & {"namespaces"}}
            edit = Edit(attempt, if_version or stored.version, comment)
            return await _replace(request, kind, ref, patched, edit)

        return await retry_on_version_conflict(attempted, key, if_version)

    @needs(kind.route_permission("delete"))
    async def delete(
        request: Request, ref: str, key: Key, comment: Comment = ""
    ) -> Reply[Document]:
        services = services_of(request)
        resource = find_resource(services, kind, ref)
        (deleted,) = await run_in_threadpool(resource_responses, services, kind, [resource])
        await services.gate.resources.delete(
            resource, actor=actor_of(request), request_id=key, comment=comment
        )
        return answer(deleted | {"used_by": []})

    writes = (400, 404, 409, 503)
    for function, method, route_path, operation, options in (
        (list_all, "GET", "", f"list_{kind.plural}", {"responses": documents(200, list_shape)}),
        (
            create,
            "POST",
            "",
            f"create_{kind.name}",
            {
                "responses": documents(201, one_shape, 400, 409, 503),
                "status_code": 201,
                "openapi_extra": json_body(request_shape),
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
                "openapi_extra": json_body(request_shape),
            },
        ),
        (
            patch,
            "PATCH",
            path,
            f"patch_{kind.name}",
            {
                "responses": documents(200, one_shape, *writes),
                "openapi_extra": patch_body(request_shape),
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
        if operation in CUSTOM_OPERATIONS:
            continue
        title = operation.replace("_", " ").capitalize()
        about = f"{title}. {kind.description}"
        router.add_api_route(
            route_path,
            function,
            methods=[method],
            name=operation,
            summary=title,
            description=about,
            **options,
        )
    return router


class Edit(NamedTuple):
    """Metadata of a write request: idempotency key, expected version and comment."""

    key: str
    if_version: int | None
    comment: str


async def _replace(
    request: Request, kind: Kind, ref: str, document: Document, edit: Edit
) -> Reply[Document]:
    stored = find_resource(services_of(request), kind, ref)
    for field, value in ((kind.identity, stored.name), ("namespace", stored.namespace or None)):
        if document.get(field, value) != value:
            raise invalid(
                field,
                f"does not match the value in the URL, {value}",
                "a resource cannot be renamed or moved; create a new one instead",
            )
    complete = {**document, kind.identity: stored.name, "namespace": stored.namespace or "default"}
    return answer(await _save(request, kind, complete, edit))


async def _save(request: Request, kind: Kind, document: Document, edit: Edit) -> Document:
    services = services_of(request)
    saved = await services.gate.resources.save(
        kind,
        document,
        if_version=edit.if_version,
        actor=actor_of(request),
        # Drop the digest of the request body, which the log would otherwise store next to the
        # encrypted secret.
        request_id=str(edit.key),
        comment=edit.comment,
    )
    (saved_document,) = await run_in_threadpool(resource_responses, services, kind, [saved])
    return saved_document


routers = [
    LazyRouter((f"/api/v1/{kind.plural}",), partial(routes_of, kind)) for kind in KINDS.values()
]
