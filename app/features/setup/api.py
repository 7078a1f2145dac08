"""Routes that create, list and revoke join tokens."""

from __future__ import annotations

from typing import NotRequired

from pydantic import Field
from starlette.requests import Request

from app.api.body import read_model
from app.api.deps import Key, actor_of, node_of
from app.api.envelope import ApiModel, ResponseModel, errors, json_body
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter
from app.features.setup.protocol import Role
from app.features.setup.tokens import DEFAULT_TTL, create_token, valid_tokens
from app.writes.refused import forbidden
from engine.core import limits
from engine.core.durations import parse_duration
from engine.guard.caller import access_of
from engine.guard.need import Need
from engine.model.resource import Resource

router = ApiRouter(prefix="/api/v1/cluster/tokens", needs="admin:users", tags=["cluster"])


class JoinTokenRequest(ApiModel):
    """Options for a new join token."""

    role: Role = "node"
    """What a machine becomes when it joins with the token."""
    ttl: str = Field(
        DEFAULT_TTL, description=f"How long the token is valid, up to {limits.JOIN_TOKEN.amount}."
    )


class JoinToken(ResponseModel):
    """A token with which any number of machines can join the cluster until it expires."""

    name: str
    role: Role
    expires_at: str
    created_by: NotRequired[str]
    token: NotRequired[str]
    """The argument of `chronos join`. It is returned only when the token is created."""


class JoinTokens(ResponseModel):
    """The valid join tokens."""

    tokens: list[JoinToken]


@router.get("")
async def list_join_tokens(request: Request) -> Reply[JoinTokens]:
    """List the join tokens that have not expired."""
    keys = valid_tokens(node_of(request)).values()
    return fetched(request, {"tokens": [_document(key) for key in keys]})


@router.post(
    "", status_code=201, responses=errors(400, 409, 503), openapi_extra=json_body(JoinTokenRequest)
)
async def create_join_token(request: Request) -> Reply[JoinToken]:
    """Create a join token. A node can read all data, so a node token requires every permission."""
    options, actor = await read_model(request, JoinTokenRequest), actor_of(request)
    if options.role == "node" and not access_of(actor).is_full:
        raise forbidden(actor, Need("*"), "create a node token")
    ttl_us = parse_duration(options.ttl, "ttl")
    if not 0 < ttl_us <= limits.JOIN_TOKEN.maximum:
        raise invalid(
            "ttl",
            f"{options.ttl!r} is out of range",
            f"more than 0s, up to {limits.JOIN_TOKEN.amount}",
        )
    key, text = await create_token(node_of(request), options.role, ttl_us, actor)
    return answer({**_document(key), "token": text}, 201, {"Cache-Control": "no-store"})


@router.delete("/{name}", responses=errors(404, 503))
async def revoke_join_token(request: Request, name: str, key: Key) -> Reply[JoinToken]:
    """Revoke a join token. Machines that have already joined with it are not affected."""
    node = node_of(request)
    stored = valid_tokens(node).get(name)
    if stored is None:
        raise not_found("join token", name, "see chronosctl cluster token list")
    await node.gate.resources.delete(stored, actor=actor_of(request), request_id=key)
    return answer(_document(stored))


def _document(key: Resource) -> JoinToken:
    return {
        "name": key.name,
        "role": key.own["role"],
        "expires_at": key.body.get("expires_at", ""),
        "created_by": key.updated_by,
    }
