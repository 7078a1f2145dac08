"""Routes that create and rotate API keys. A key's secret is shown only once."""

from __future__ import annotations

from typing import Annotated, Any, Final

from fastapi import Query
from pydantic import Field, create_model
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, actor_of, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, invalid
from app.api.resource_schemas import shapes_of
from app.api.resources import find_resource, resource_response
from app.api.routing import ApiRouter
from app.auth.keys import HASHES, digest, is_past, new_key_secret, personal_name, rotate_hashes
from app.node.services import Services
from app.writes.policies import add_warning
from app.writes.refused import Refused
from engine.core import limits
from engine.core.durations import parse_duration
from engine.guard.caller import access_of
from engine.guard.namespace_set import namespace_set_of
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS
from engine.model.resource import Resource

router = ApiRouter(prefix="/api/v1/keys", needs="", tags=["keys"])

KIND: Final = KINDS["key"]

_SECRET: Final = Field(
    description=(
        "The secret that clients send to authenticate. It is not stored and cannot be shown again."
    )
)
KeySecret: Final[Any] = create_model(
    "KeySecret",
    __doc__="A new or rotated API key, with its secret.",
    __base__=shapes_of(KIND).document,
    secret=(str, _SECRET),
)

Overlap = Annotated[
    str, Query(description="How long the old secret remains valid. 0s revokes it immediately.")
]


@router.post(
    "",
    status_code=201,
    responses=errors(400, 409, 503),
    openapi_extra=json_body(shapes_of(KIND).request),
)
async def create_key(request: Request, key: Key) -> Reply[KeySecret]:
    """Create an API key. Its `secret` is returned only once.

    Users without `admin:users` can only create keys for themselves, which never have more
    permissions than they do. If another owner has the name, such a key is stored as `OWNER.NAME`.
    """
    services, actor = services_of(request), actor_of(request)
    document, access = await read_object(request), access_of(actor)
    written = KIND.read(document)
    namespace = (
        written.body.get("roles") and namespace_set_of(written.body.get("namespaces", ())).only
    )
    is_teams = namespace and namespace in access.administered("admin:users")
    if not (access.namespaces_with("admin:users") or is_teams):
        document = {"owner": access.person} | document
    taken = services.context.view.resource(KIND.key(written.name))
    if taken and not services.view.resource(taken.key):
        message = f"the name {taken.name} is taken by another owner's key"
        if document.get("owner") == access.person != "":
            document["name"] = name = personal_name(access.person, taken.name)
            add_warning("key", ("", name), "name", f"{message}, so yours is stored as {name}")
        elif is_teams:
            raise Refused("CONFLICT", f"{message}; choose another name")
    if is_past(written.body.get("expires_at", ""), services.clock.now_us()):
        raise invalid("expires_at", "is in the past", "use a time in the future, or omit it")
    text = new_key_secret()
    saved = await services.gate.resources.save(
        KIND,
        document,
        if_version=0,
        actor=actor,
        request_id=str(key),
        own={HASHES: {digest(text): ""}},
    )
    return _response_with_secret(services, saved, text, 201)


@router.post(
    "/{name}/-/rotate",
    responses=errors(400, 404, 409, 503),
)
async def rotate_key(
    request: Request, name: str, key: Key, overlap: Overlap = "24h"
) -> Reply[KeySecret]:
    """Rotate an API key's secret and return the new one once.

    The old secret remains valid for the `overlap` period.
    """
    services = services_of(request)
    resource = find_resource(services, KIND, name)
    overlap_us = parse_duration(overlap, "overlap")
    limits.KEY_OVERLAP.check(overlap_us, "overlap")
    text, now = new_key_secret(), services.clock.now_us()
    hashes = rotate_hashes(resource.own.get(HASHES, {}), text, overlap_us, now)
    saved = await services.gate.resources.save_internal_data(
        resource,
        {HASHES: hashes},
        actor=actor_of(request),
        request_id=str(key),
        comment="another secret",
    )
    return _response_with_secret(services, saved, text, 200)


def _response_with_secret(
    services: Services, saved: Resource, text: str, status: int
) -> Reply[Document]:
    """Return an API key with its secret. A repeated request does not get the secret again."""
    if digest(text) not in saved.own.get(HASHES, {}):
        message = f"the secret of {saved.name} was already returned to an earlier request"
        raise Refused("CONFLICT", f"{message}; rotate the key to get a new one")
    headers = {"Location": f"/api/v1/keys/{saved.name}"} if status == 201 else {}
    key_document = resource_response(services, KIND, saved, {})
    return answer(key_document | {"secret": text}, status, headers | {"Cache-Control": "no-store"})
