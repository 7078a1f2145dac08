"""Routes that report the caller's identity and permissions, and who has a permission."""

from __future__ import annotations

from typing import Annotated

from fastapi import Query
from starlette.requests import Request

from app.api.deps import actor_of, services_of
from app.api.envelope import errors
from app.api.problems import Reply, fetched, invalid
from app.api.routing import ApiRouter, needs
from app.features.access.schemas import CanI, Where, WhoAmI, WhoCan
from engine.guard.caller import access_of
from engine.guard.namespace_set import NamespaceSet
from engine.guard.need import Need
from engine.model.kinds.role import permissions
from engine.model.permission import NAMESPACE_ADMIN

router = ApiRouter(prefix="/api/v1/auth", needs="", tags=["auth"])

Permission = Annotated[str, Query(description="The permission to check, such as job:delete.")]
Namespace = Annotated[
    str,
    Query(
        description=(
            "The namespace to check. If omitted, the permission is checked for the whole cluster."
        )
    ),
]


@router.get("/whoami")
async def whoami(request: Request) -> Reply[WhoAmI]:
    """Show the caller's name and the namespaces in which they have each permission."""
    caller = actor_of(request)
    access = access_of(caller)
    scopes = {
        permission: access.namespaces_with(permission) for permission in sorted(permissions())
    } | {NAMESPACE_ADMIN: access.administered()}
    return fetched(
        request,
        {
            "name": str(caller),
            "home_namespace": access.only_namespace or "default",
            "timezone": services_of(request).gate.jobs.defaults.timezone,
            "permissions": {
                permission: _scope_document(scope) for permission, scope in scopes.items() if scope
            },
        },
    )


@router.get("/can-i", responses=errors(400))
async def can_i(request: Request, permission: Permission, namespace: Namespace = "") -> Reply[CanI]:
    """Check whether the caller has a permission and, if not, list who can grant it."""
    caller, need = actor_of(request), _parse_permission(permission, namespace)
    is_allowed = access_of(caller).permits(need, caller)
    granters = [] if is_allowed else list(services_of(request).callers.directory.granters())
    return fetched(request, {"allowed": is_allowed, "ask": granters})


@router.get("/who-can", responses=errors(400, 403))
@needs("admin:users")
async def who_can(
    request: Request, permission: Permission, namespace: Namespace = ""
) -> Reply[WhoCan]:
    """List the users and API keys that have a permission."""
    directory, need = (
        services_of(request).callers.directory,
        _parse_permission(permission, namespace),
    )
    keys = {
        api_key.name
        for api_key in directory.keys.values()
        if directory.access_of_key(api_key.spec).permits(need)
    }
    return fetched(request, {"users": list(directory.users_with(need)), "keys": sorted(keys)})


def _parse_permission(permission: str, namespace: str) -> Need:
    if permission not in permissions():
        reason = f"{permission[:60]!r} is not a permission"
        raise invalid(
            "permission", reason, "such as job:read; chronosctl explain role lists all of them"
        )
    return Need(permission, namespace)


def _scope_document(scope: NamespaceSet) -> Where:
    """Represent a permission's scope as a list of namespaces, or as all except some."""
    names = sorted(scope.names)
    return {"everywhere": True, "except": names} if scope.others else {"namespaces": names}
