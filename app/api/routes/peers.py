"""What nodes ask each other, outside the public API: rows, keys, tokens, and to hand over."""

from __future__ import annotations

import hmac
from typing import Annotated

from fastapi import APIRouter, Depends, Header, Query
from msgspec import ValidationError, convert, to_builtins
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import body_of, read_object
from app.api.deps import node_services
from app.api.problems import Refusal, answer, invalid, not_found
from app.operate.faults import Order
from app.operate.task_monitor import task_documents
from app.plugins.terms import MODULE_BYTES_MAX
from app.studio.studio import Question
from engine.core.errors import Problem
from engine.history.transfer import RELEASED_SCHEMA

router = APIRouter(prefix="/internal", include_in_schema=False)


def confirm_peer(request: Request, x_chronos_peer: Annotated[str, Header()] = "") -> None:
    """Let only nodes of this cluster pass.

    Raises:
        Refusal: FORBIDDEN.
    """
    shown, tokens = x_chronos_peer.encode(), node_services(request).node.peer_tokens()
    if not any(hmac.compare_digest(token.encode(), shown) for token in tokens):
        problem = Problem("X-Chronos-Peer", "is not this cluster's", "the same raft.secret on all")
        raise Refusal("FORBIDDEN", "only nodes of this cluster may ask", [problem])


@router.get("/history", dependencies=[Depends(confirm_peer)])
async def history(
    request: Request,
    after: Annotated[int, Query(ge=0)],
    upto: Annotated[int, Query(ge=0)],
    schema: Annotated[int, Query(ge=0)] = RELEASED_SCHEMA,
) -> Response:
    """The rows of the log entries (after, upto], for a node of the same cluster."""
    if upto < after:
        raise invalid("upto", f"{upto} is before {after}", "at least after")
    rows = await run_in_threadpool(node_services(request).node.history_range, after, upto, schema)
    return Response(rows, media_type="application/octet-stream")


@router.get("/keys", dependencies=[Depends(confirm_peer)])
async def keys(request: Request) -> Response:
    """The keys of the cluster's secrets, wrapped for its members."""
    data = node_services(request).keyring.wrapped()
    return Response(data, media_type="application/octet-stream")


@router.post("/keys", dependencies=[Depends(confirm_peer)])
async def take_keys(request: Request) -> Response:
    """Keep the keys of another member, too."""
    node_services(request).keyring.learn(await body_of(request))
    return answer({})


@router.post("/limits", dependencies=[Depends(confirm_peer)])
async def limits(request: Request) -> Response:
    """Hand on what is left here of somebody's limit, for a member whose share is spent."""
    document = await read_object(request)
    try:
        wanted = float(document["wanted"])
        name, key = str(document["limit"]), str(document["key"])
    except (KeyError, TypeError, ValueError):
        raise invalid("wanted", "is not a number of requests", "limit, key and wanted") from None
    given, left = request.app.state.limits.lend(name, key, wanted)
    return answer({"given": given, "left": left})


@router.get("/sources", dependencies=[Depends(confirm_peer)])
async def sources(request: Request) -> Response:
    """How the sources of triggers do that this node reads; never passed on to another."""
    return answer(await node_services(request).node.trigger_sources(forward=False))


@router.get("/fleet", dependencies=[Depends(confirm_peer)])
async def fleet(request: Request) -> Response:
    """How the clusters of the fleet do that this node looks at; never passed on to another."""
    return answer(await node_services(request).node.fleet_states(forward=False))


@router.get("/tasks", dependencies=[Depends(confirm_peer)])
async def tasks(request: Request) -> Response:
    """The failing background tasks of this node."""
    return answer(task_documents(node_services(request).tasks.failing()))


@router.get("/plugins", dependencies=[Depends(confirm_peer)])
async def plugins(request: Request) -> Response:
    """How plugins do on this node; never passed on to another."""
    return answer(node_services(request).gathering.own())


@router.get("/plugins/modules", dependencies=[Depends(confirm_peer)])
async def module(request: Request, digest: str) -> Response:
    """The module of a plugin, for a node that lacks it."""
    data = await run_in_threadpool(node_services(request).modules.read, digest)
    if data is None:
        raise not_found("module", digest, "another node may have it")
    return Response(data, media_type="application/wasm")


@router.put("/plugins/modules", dependencies=[Depends(confirm_peer)])
async def take_module(request: Request, digest: str) -> Response:
    """Keep the module of a plugin, too."""
    data = await body_of(request, MODULE_BYTES_MAX)
    kept = await run_in_threadpool(node_services(request).modules.keep, data)
    if kept != digest:
        raise invalid("digest", f"the bytes are those of {kept}", "send them again")
    return answer({})


@router.get("/scalers", dependencies=[Depends(confirm_peer)])
async def scalers(request: Request) -> Response:
    """Which numbers of workers this node brought where; never passed on to another."""
    return answer(await node_services(request).node.scaler_states(forward=False))


@router.post("/captures", dependencies=[Depends(confirm_peer)])
async def captures(request: Request) -> Response:
    """What came to a bin by this node; never passed on to another."""
    document = await read_object(request)
    try:
        question = convert(document, Question)
    except ValidationError as error:
        raise invalid("bin", str(error), "a question of this release") from None
    return answer(to_builtins(await node_services(request).studio.answer(question)))


@router.get("/regions", dependencies=[Depends(confirm_peer)])
async def regions(request: Request) -> Response:
    """How the other regions are, as this node hears of them; never passed on to another."""
    return answer(await node_services(request).regions.told(forward=False))


@router.post("/regions", dependencies=[Depends(confirm_peer)])
async def region(request: Request) -> Response:
    """Answer another region, for a member that it reached; never passed on a second time."""
    said = await read_object(request)
    regions = node_services(request).regions
    return answer(await regions.take(str(said.get("what")), said.get("said"), forward=False))


@router.post("/transfer", dependencies=[Depends(confirm_peer)])
async def transfer(request: Request) -> Response:
    """Hand leadership on, for a peer that was asked to; never passed on a second time."""
    document = await read_object(request)
    await node_services(request).node.transfer(document.get("to"), forward=False)
    return answer({})


@router.post("/faults", dependencies=[Depends(confirm_peer)])
async def faults(request: Request) -> Response:
    """Have a fault on purpose for some seconds, by word of the leader."""
    document = await read_object(request)
    try:
        order = convert(document, Order)
    except ValidationError as error:
        raise invalid("fault", str(error), "an order of this release") from None
    node_services(request).node.obey(order)
    return answer({})


@router.get("/faults", dependencies=[Depends(confirm_peer)])
async def fault_effects(request: Request) -> Response:
    """Report what this node has observed of injected faults."""
    return answer(to_builtins(node_services(request).node.fault_effects()))
