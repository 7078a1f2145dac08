"""Internal routes that the nodes of a cluster call on each other.

They are not part of the public API. Nodes use them to exchange history rows, encryption keys and
rate limit tokens, and to transfer leadership.
"""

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
from app.features.chaos.faults import FaultOrder
from app.features.plugins.protocol import MODULE_BYTES_MAX
from app.features.webhook_studio.studio import CaptureQuery
from app.node.task_monitor import task_documents
from engine.core.errors import Problem
from engine.history.storage.transfer import RELEASED_SCHEMA

router = APIRouter(prefix="/internal", include_in_schema=False)


def confirm_peer(request: Request, x_chronos_peer: Annotated[str, Header()] = "") -> None:
    """Reject the request unless it carries this cluster's peer token.

    Raises:
        Refusal: FORBIDDEN, if the token is missing or wrong.
    """
    presented, tokens = x_chronos_peer.encode(), node_services(request).node.peer_tokens()
    if not any(hmac.compare_digest(token.encode(), presented) for token in tokens):
        problem = Problem(
            "X-Chronos-Peer",
            "does not match this cluster's peer token",
            "set the same raft.secret on all nodes",
        )
        raise Refusal("FORBIDDEN", "only nodes of this cluster may call this endpoint", [problem])


@router.get("/history", dependencies=[Depends(confirm_peer)])
async def history(
    request: Request,
    after: Annotated[int, Query(ge=0)],
    upto: Annotated[int, Query(ge=0)],
    schema: Annotated[int, Query(ge=0)] = RELEASED_SCHEMA,
) -> Response:
    """Return the history rows of log entries (after, upto] to another node."""
    if upto < after:
        raise invalid(
            "upto",
            f"{upto} is less than after ({after})",
            "use a value greater than or equal to after",
        )
    rows = await run_in_threadpool(node_services(request).node.history_range, after, upto, schema)
    return Response(rows, media_type="application/octet-stream")


@router.get("/keys", dependencies=[Depends(confirm_peer)])
async def keys(request: Request) -> Response:
    """Return the keys that encrypt the cluster's secrets, wrapped for its member nodes."""
    data = node_services(request).keyring.export_keys()
    return Response(data, media_type="application/octet-stream")


@router.post("/keys", dependencies=[Depends(confirm_peer)])
async def take_keys(request: Request) -> Response:
    """Add the encryption keys sent by another node to this node's keyring."""
    node_services(request).keyring.learn(await body_of(request))
    return answer({})


@router.post("/limits", dependencies=[Depends(confirm_peer)])
async def limits(request: Request) -> Response:
    """Lend unused rate limit tokens to a node that has used up its share for a caller."""
    document = await read_object(request)
    try:
        wanted = float(document["wanted"])
        name, key = str(document["limit"]), str(document["key"])
    except (KeyError, TypeError, ValueError):
        raise invalid(
            "wanted", "is not a number of requests", "send the fields limit, key and wanted"
        ) from None
    lent, remaining = request.app.state.limits.lend(name, key, wanted)
    return answer({"given": lent, "left": remaining})


@router.get("/sources", dependencies=[Depends(confirm_peer)])
async def sources(request: Request) -> Response:
    """Return the status of the trigger sources that this node reads, without forwarding."""
    return answer(await node_services(request).node.trigger_sources(forward=False))


@router.get("/fleet", dependencies=[Depends(confirm_peer)])
async def fleet(request: Request) -> Response:
    """Return the status of the fleet clusters that this node polls, without forwarding."""
    return answer(await node_services(request).node.fleet_states(forward=False))


@router.get("/tasks", dependencies=[Depends(confirm_peer)])
async def tasks(request: Request) -> Response:
    """List the background tasks that are failing on this node."""
    return answer(task_documents(node_services(request).tasks.failing()))


@router.get("/plugins", dependencies=[Depends(confirm_peer)])
async def plugins(request: Request) -> Response:
    """Return the status of plugins on this node only, without forwarding the request."""
    return answer(node_services(request).gathering.own())


@router.get("/plugins/modules", dependencies=[Depends(confirm_peer)])
async def module(request: Request, digest: str) -> Response:
    """Return a plugin's WebAssembly module to a node that does not have it."""
    data = await run_in_threadpool(node_services(request).modules.read, digest)
    if data is None:
        raise not_found("module", digest, "try another node")
    return Response(data, media_type="application/wasm")


@router.put("/plugins/modules", dependencies=[Depends(confirm_peer)])
async def take_module(request: Request, digest: str) -> Response:
    """Store a copy of a plugin's WebAssembly module sent by another node."""
    data = await body_of(request, MODULE_BYTES_MAX)
    stored_digest = await run_in_threadpool(node_services(request).modules.keep, data)
    if stored_digest != digest:
        raise invalid(
            "digest",
            f"does not match the uploaded bytes, whose digest is {stored_digest}",
            "upload the module again",
        )
    return answer({})


@router.get("/scalers", dependencies=[Depends(confirm_peer)])
async def scalers(request: Request) -> Response:
    """Return the worker counts that this node applied for autoscalers, without forwarding."""
    return answer(await node_services(request).node.scaler_states(forward=False))


@router.post("/captures", dependencies=[Depends(confirm_peer)])
async def captures(request: Request) -> Response:
    """Return the requests that a request bin captured on this node, without forwarding."""
    document = await read_object(request)
    try:
        question = convert(document, CaptureQuery)
    except ValidationError as error:
        raise invalid(
            "bin", str(error), "send a query in the format of this Chronos release"
        ) from None
    return answer(to_builtins(await node_services(request).studio.answer(question)))


@router.get("/regions", dependencies=[Depends(confirm_peer)])
async def regions(request: Request) -> Response:
    """Return the status of other regions as this node sees them, without forwarding."""
    return answer(await node_services(request).regions.told(forward=False))


@router.post("/regions", dependencies=[Depends(confirm_peer)])
async def region(request: Request) -> Response:
    """Handle a message from another region that a node of this cluster forwarded.

    The message is never forwarded a second time.
    """
    message = await read_object(request)
    regions = node_services(request).regions
    return answer(await regions.take(str(message.get("what")), message.get("said"), forward=False))


@router.post("/transfer", dependencies=[Depends(confirm_peer)])
async def transfer(request: Request) -> Response:
    """Transfer Raft leadership on behalf of the node that received the request.

    The request is never forwarded a second time.
    """
    document = await read_object(request)
    await node_services(request).node.transfer(document.get("to"), forward=False)
    return answer({})


@router.post("/faults", dependencies=[Depends(confirm_peer)])
async def faults(request: Request) -> Response:
    """Inject a fault on this node for a few seconds, as instructed by the leader."""
    document = await read_object(request)
    try:
        order = convert(document, FaultOrder)
    except ValidationError as error:
        raise invalid(
            "fault", str(error), "send a fault instruction in the format of this Chronos release"
        ) from None
    node_services(request).node.obey(order)
    return answer({})


@router.get("/faults", dependencies=[Depends(confirm_peer)])
async def fault_effects(request: Request) -> Response:
    """Return the effects of injected faults that this node has observed."""
    return answer(to_builtins(node_services(request).node.fault_effects()))
