"""Routers for the internal routes that the nodes of a cluster call on each other."""

from __future__ import annotations

import hmac
from typing import Annotated

import msgspec
from fastapi import APIRouter, Depends, Header
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import node_services
from app.api.problems import Refusal, invalid
from app.api.routing import TypedRoute
from app.node.peers import PEER_HEADER
from engine.core.errors import Problem


def confirm_peer(request: Request, x_chronos_peer: Annotated[str, Header()] = "") -> None:
    """Reject the request unless it carries this cluster's peer token.

    Raises:
        Refusal: FORBIDDEN, if the token is missing or wrong.
    """
    presented, tokens = x_chronos_peer.encode(), node_services(request).node.peer_tokens()
    if not any(hmac.compare_digest(token.encode(), presented) for token in tokens):
        problem = Problem(
            PEER_HEADER,
            "does not match this cluster's peer token",
            "set the same raft.secret on all nodes",
        )
        raise Refusal("FORBIDDEN", "only nodes of this cluster may call this endpoint", [problem])


def internal_router() -> APIRouter:
    """Return a router under `/internal`, whose routes all require the cluster's peer token."""
    return APIRouter(
        prefix="/internal",
        route_class=TypedRoute,
        include_in_schema=False,
        dependencies=[Depends(confirm_peer)],
    )


async def read_message[T](request: Request, kind: type[T], field: str, hint: str) -> T:
    """Decode the body that another node sent, or refuse it with the given field and hint."""
    try:
        return msgspec.convert(await read_object(request), kind)
    except msgspec.ValidationError as error:
        raise invalid(field, str(error), hint) from None
