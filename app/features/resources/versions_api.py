"""Version history and rollback routes, generated for every resource kind."""

from __future__ import annotations

from typing import cast

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors
from app.api.problems import Reply, answer, fetched, not_found
from app.api.resource_schemas import ResourceVersion, ResourceVersions, RolledBackResource
from app.api.resources import find_resource, resource_responses
from app.api.routing import ApiRouter, needs
from app.features.jobs.versions_api import Number, catch_up
from engine.history.queries.resource_versions import ResourceHistory, resource_history
from engine.model.kinds import KINDS, Kind


def routes_of(kind: Kind) -> ApiRouter:
    """Build the routes that list, read and roll back the versions of a resource kind."""
    router = ApiRouter(
        prefix=f"/api/v1/{kind.plural}/{{ref:jobref}}/-",
        needs=kind.permission("read"),
        tags=[kind.plural],
        dependencies=[Depends(confirm_read)],
    )
    version = "/versions/{number}"

    async def list_versions(request: Request, ref: str) -> Reply[ResourceVersions]:
        return fetched(request, _versions_document(await _version_history(request, kind, ref)))

    async def read_version(request: Request, ref: str, number: Number) -> Reply[ResourceVersion]:
        past = await _version_history(request, kind, ref)
        return fetched(request, _version(kind, ref, past, number))

    @needs(kind.permission("update"))
    async def roll_back(
        request: Request, ref: str, number: Number, key: Key
    ) -> Reply[RolledBackResource]:
        services = services_of(request)
        past = await _version_history(request, kind, ref)
        _version(kind, ref, past, number)
        before = services.view.resource(kind.key(ref))
        resource, kept_fields = await services.gate.resources.roll_back(
            kind,
            kind.key(ref),
            past.versions,
            number,
            actor=actor_of(request),
            request_id=key,
        )
        (document,) = await run_in_threadpool(resource_responses, services, kind, [resource])
        return answer(
            {
                "resource": document,
                "rolled_back_from": before.version if before else 0,
                "new_version": resource.version,
                "kept": kept_fields,
            }
        )

    for function, method, path, title, about, codes in (
        (
            list_versions,
            "GET",
            "/versions",
            f"List {kind.name} versions",
            (
                "List the versions of a resource since it was last created, newest first. "
                "This also works for a deleted resource."
            ),
            (404,),
        ),
        (
            read_version,
            "GET",
            version,
            f"Read {kind.name} version",
            "Show an earlier version of a resource, with its secrets redacted.",
            (400, 404),
        ),
        (
            roll_back,
            "POST",
            "/rollback/{number}",
            f"Roll back {kind.name}",
            (
                "Restore an earlier version of a resource as its newest version. Secrets "
                "keep their current values."
            ),
            (400, 404, 409, 503),
        ),
    ):
        router.add_api_route(
            path,
            function,
            methods=[method],
            name=title.lower().replace(" ", "_"),
            summary=title,
            description=about,
            responses=errors(*codes),
        )
    return router


async def _version_history(request: Request, kind: Kind, ref: str) -> ResourceHistory:
    services = services_of(request)
    await catch_up(request)
    past = await run_in_threadpool(resource_history, services.history, kind.key(ref))
    if not past.versions:
        find_resource(services, kind, ref)
    return past


def _versions_document(past: ResourceHistory) -> ResourceVersions:
    document = {"versions": past.versions, "deleted": past.deleted, "total": len(past.versions)}
    return cast(ResourceVersions, document)


def _version(kind: Kind, ref: str, past: ResourceHistory, number: int) -> ResourceVersion:
    for version in _versions_document(past)["versions"]:
        if version["version"] == number:
            return version
    hint = f"list the versions with: chronosctl history {kind.name} {ref}"
    raise not_found("version", str(number), hint)


routers = [routes_of(kind) for kind in KINDS.values()]
