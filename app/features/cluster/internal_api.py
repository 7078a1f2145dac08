"""Internal routes that the nodes of a cluster call on each other.

They are not part of the public API. Nodes use them to exchange history rows, encryption keys and
rate limit tokens, to change the members, and to transfer leadership.
"""

from __future__ import annotations

from typing import Annotated

import msgspec
from fastapi import Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import body_of, read_object
from app.api.deps import node_services
from app.api.internal import internal_router, read_message
from app.api.problems import answer, invalid

router = internal_router()


@router.get("/history")
async def history(
    request: Request,
    after: Annotated[int, Query(ge=0)],
    upto: Annotated[int, Query(ge=0)],
) -> Response:
    """Return the history rows of log entries (after, upto] to another node."""
    if upto < after:
        raise invalid(
            "upto",
            f"{upto} is less than after ({after})",
            "use a value greater than or equal to after",
        )
    rows = await run_in_threadpool(node_services(request).node.history_range, after, upto)
    return Response(rows, media_type="application/octet-stream")


@router.get("/keys")
async def keys(request: Request) -> Response:
    """Return the keys that encrypt the cluster's secrets, wrapped for its member nodes."""
    data = node_services(request).keyring.export_keys()
    return Response(data, media_type="application/octet-stream")


@router.post("/keys")
async def take_keys(request: Request) -> Response:
    """Add the encryption keys sent by another node to this node's keyring."""
    node_services(request).keyring.import_keys(await body_of(request))
    return answer({})


@router.post("/limits")
async def limits(request: Request) -> Response:
    """Lend unused rate limit tokens to a node that has used up its share for a caller."""
    document = await read_object(request)
    try:
        wanted = float(document["wanted"])
        name, key = str(document["limit"]), str(document["key"])
    except KeyError, TypeError, ValueError:
        raise invalid(
            "wanted",
            "the request to borrow rate limit tokens is malformed",
            "send the fields limit, key and wanted, which is the number of tokens",
        ) from None
    lent, remaining = request.app.state.limits.lend(name, key, wanted)
    return answer({"given": lent, "left": remaining})


@router.get("/tasks")
async def tasks(request: Request, full: bool = False) -> Response:
    """List the background tasks that are failing on this node, or return its full report."""
    services = node_services(request)
    services.tasks.was_polled = True
    report = services.node.report()
    return answer(msgspec.to_builtins(report if full else report.failing_tasks))


@router.post("/members")
async def members(request: Request) -> Response:
    """Take one step of a change of members that another node was asked for."""
    from app.features.cluster.members import MemberChange, MemberChanges

    change = await read_message(request, MemberChange, "body", "send a change of members")
    changes = node_services(request).context.get(MemberChanges)
    return answer(msgspec.to_builtins(await changes.step(change)))


@router.post("/transfer")
async def transfer(request: Request) -> Response:
    """Transfer Raft leadership on behalf of the node that received the request.

    The request is never forwarded a second time.
    """
    document = await read_object(request)
    await node_services(request).node.transfer(document.get("to"), forward=False)
    return answer({})
